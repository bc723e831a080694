package state

import "time"

// Expired says of each of some backups whether no rule keeps it. times are theirs, the oldest first. Days begin at
// midnight in zone, and weeks on Monday. Only periods that have a backup count, and without any rule all are kept.
func (r Retention) Expired(times []time.Time, zone *time.Location) []bool {
	type period [2]int
	rules := []struct {
		left int
		of   func(i int, t time.Time) period
	}{
		{r.Last, func(i int, _ time.Time) period { return period{i} }},
		{r.Hourly, func(_ int, t time.Time) period { return period{t.Year(), t.YearDay()*24 + t.Hour()} }},
		{r.Daily, func(_ int, t time.Time) period { return period{t.Year(), t.YearDay()} }},
		{r.Weekly, func(_ int, t time.Time) period { year, week := t.ISOWeek(); return period{year, week} }},
		{r.Monthly, func(_ int, t time.Time) period { return period{t.Year(), int(t.Month())} }},
		{r.Yearly, func(_ int, t time.Time) period { return period{t.Year()} }},
	}
	expired := make([]bool, len(times))
	for i := len(times) - 1; i >= 0 && r != (Retention{}); i-- {
		expired[i] = true
		for j := range rules {
			rule := &rules[j]
			newest := i == len(times)-1 || rule.of(i, times[i].In(zone)) != rule.of(i+1, times[i+1].In(zone))
			if newest && rule.left != 0 {
				expired[i] = false
				rule.left--
			}
		}
	}
	return expired
}
