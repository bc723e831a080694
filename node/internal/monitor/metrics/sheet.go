package metrics

import "github.com/prometheus/client_golang/prometheus"

// sheet is a Collector of the values that were written on it for one scrape. Labels are given as name, value, name, value.
type sheet struct {
	descs   map[string]*prometheus.Desc
	metrics []prometheus.Metric
}

func (s *sheet) gauge(name, help string, value float64, labels ...string) {
	s.add(prometheus.GaugeValue, name, help, value, labels)
}

func (s *sheet) counter(name, help string, value float64, labels ...string) {
	s.add(prometheus.CounterValue, name, help, value, labels)
}

func (s *sheet) add(kind prometheus.ValueType, name, help string, value float64, labels []string) {
	var names, values []string
	for i := 0; i+1 < len(labels); i += 2 {
		names, values = append(names, labels[i]), append(values, labels[i+1])
	}
	if s.descs[name] == nil {
		s.descs[name] = prometheus.NewDesc(name, help, names, nil)
	}
	m, err := prometheus.NewConstMetric(s.descs[name], kind, value, values...)
	if err != nil {
		m = prometheus.NewInvalidMetric(s.descs[name], err)
	}
	s.metrics = append(s.metrics, m)
}

// Describe implements prometheus.Collector. The registry checks the values when it gathers them.
func (*sheet) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (s *sheet) Collect(to chan<- prometheus.Metric) {
	for _, m := range s.metrics {
		to <- m
	}
}

func oneIf(condition bool) float64 {
	if condition {
		return 1
	}
	return 0
}
