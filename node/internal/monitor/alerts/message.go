package alerts

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode"

	"holon/crdt/state"
)

// Bounds of a message.
const (
	itemsMax        = 10
	unreachedMax    = 8
	summaryBytesMax = 200
	causeBytesMax   = 400
	nextBytesMax    = 300
	commandBytesMax = 200

	// lateAfter is the age at which a message says that it is late.
	lateAfter = 2 * time.Minute
)

// Plain makes one line of at most most bytes, without control characters or those that change the direction of text.
func Plain(text string, most int) string {
	text = strings.Join(strings.FieldsFunc(strings.ToValidUTF8(text, "?"), func(r rune) bool {
		return unicode.IsSpace(r) || unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)
	}), " ")
	if len(text) > most {
		text = strings.ToValidUTF8(text[:most-len("...")], "") + "..."
	}
	return text
}

// Viewpoint is a message that says nothing but who writes it, when, and whom that node reaches.
func Viewpoint(m *Moment, by state.Edition) state.Notification {
	n := state.Notification{By: by, Time: m.stamp(0), Members: int32(len(m.Members))}
	for _, member := range m.Members {
		if member.InReach {
			n.Reached++
		} else if len(n.Unreached) < unreachedMax {
			n.Unreached = append(n.Unreached, member.Name)
		}
	}
	return n
}

func compose(m *Moment, d *draft, news []state.ProblemNews) state.Notification {
	n := Viewpoint(m, d.edit())
	n.Items = news[:min(len(news), itemsMax)]
	leaveOut(&n, news[len(n.Items):])
	for _, e := range d.Told {
		if !e.Ended {
			n.Open++
		}
	}
	return n
}

func leaveOut(n *state.Notification, items []state.ProblemNews) {
	for _, item := range items {
		if item.Change == state.ProblemEnded {
			n.MoreEnded++
		} else {
			n.MoreBegan++
		}
	}
}

// The states of a Letter.
const (
	Firing   = "firing"
	Resolved = "resolved"
	Test     = "test"
)

// Letter is a message in words.
type Letter struct {
	State    string // Firing if anything began or worsened
	Severity string // the worst of that, or else of what ended
	Title    string // one line
	Text     string
	URL      string // of the first problem in the console; empty if no address is known
}

// Link leads to a problem in the console at a server, or to its first page once the problem has ended. It opens no session.
func Link(console string, item *state.ProblemNews) string {
	switch {
	case console == "":
		return ""
	case item == nil || item.Change == state.ProblemEnded:
		return console + "/"
	}
	return console + "/#problems/" + strings.ReplaceAll(url.PathEscape(item.ID), "%2F", "/")
}

// Cluster is where a message comes from. Name is empty unless it was given one.
type Cluster struct{ ID, Name string }

// String is the name, or else the beginning of the ID.
func (c Cluster) String() string { return cmp.Or(c.Name, c.ID[:min(len(c.ID), 8)]) }

// Write puts a message into words, and leaves out as many problems as it must for the text to have at most most bytes.
// A message without problems is a test.
func Write(n state.Notification, cluster Cluster, console string, now time.Time, most int) Letter {
	l := Letter{State: Test, Severity: "notice", Title: "Test message", URL: Link(console, nil)}
	if len(n.Items) > 0 {
		l = heading(&n)
		l.URL = Link(console, &n.Items[0])
	}
	if cluster.Name != "" {
		l.Title = "[" + cluster.Name + "] " + l.Title
	}
	l.Title = "holon: " + l.Title
	for {
		if l.Text = body(&n, l.State, console) + footer(&n, cluster, now); len(l.Text) <= most || len(n.Items) == 0 {
			return l
		}
		last := len(n.Items) - 1
		leaveOut(&n, n.Items[last:])
		n.Items = n.Items[:last]
	}
}

func heading(n *state.Notification) Letter {
	first, more := &n.Items[0], n.MoreBegan // what began comes first
	l := Letter{State: Firing, Severity: first.Severity, Title: first.Summary}
	ended := first.Change == state.ProblemEnded
	if ended {
		l.State, l.Title, more = Resolved, "Resolved: "+first.Summary, n.MoreEnded
	}
	for _, item := range n.Items[1:] {
		if ended == (item.Change == state.ProblemEnded) {
			if more++; rank(item.Severity) > rank(l.Severity) {
				l.Severity = item.Severity
			}
		}
	}
	if more > 0 {
		l.Title += fmt.Sprintf(" (and %d more)", more)
	}
	return l
}

func body(n *state.Notification, letterState, console string) string {
	if letterState == Test {
		return "This receiver works. It will be told of problems that last, and of their end.\n\n"
	}
	var b strings.Builder
	follows := func(effect, cause *state.ProblemNews) bool {
		return effect.CausedBy == cause.ID && cause.CausedBy == "" && (effect.Change == state.ProblemEnded) == (cause.Change == state.ProblemEnded)
	}
	for i := range n.Items {
		item := &n.Items[i]
		if slices.ContainsFunc(n.Items, func(cause state.ProblemNews) bool { return follows(item, &cause) }) {
			continue
		}
		label, when, link := strings.ToUpper(item.Severity), "Since", Link(console, item)
		switch item.Change {
		case state.ProblemEnded:
			label, when, link = "RESOLVED", "Ended", ""
		case state.ProblemWorsened:
			label = "NOW " + label
		}
		fmt.Fprintf(&b, "%s: %s\n", label, item.Summary)
		for _, line := range [][2]string{{when, clock(item.Time)}, {"Cause", item.Cause}, {"Next", item.Next}, {"Run", item.Command}, {"Open", link}} {
			if line[1] != "" {
				fmt.Fprintf(&b, "%s: %s\n", line[0], line[1])
			}
		}
		for j := range n.Items {
			if follows(&n.Items[j], item) {
				fmt.Fprintf(&b, "- %s\n", n.Items[j].Summary)
			}
		}
		if item.Flapping {
			b.WriteString("It keeps coming back, so its end will be told later than usual.\n")
		}
		b.WriteString("\n")
	}
	if n.MoreBegan+n.MoreEnded > 0 {
		fmt.Fprintf(&b, "Not shown: %d more that began, and %d that ended. See 'holon status'.\n\n", n.MoreBegan, n.MoreEnded)
	}
	if n.Open == 0 {
		b.WriteString("All clear: every problem that was told has ended.\n")
	} else if letterState == Resolved {
		fmt.Fprintf(&b, "Problems that are still open: %d.\n", n.Open)
	}
	return b.String()
}

func footer(n *state.Notification, cluster Cluster, now time.Time) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Seen by %s of cluster %s", n.By.Node, cluster)
	if n.Time != "" {
		fmt.Fprintf(&b, " at %s", clock(n.Time))
	}
	b.WriteString(".")
	if n.Reached < n.Members {
		others := strings.Join(n.Unreached, ", ")
		if more := int(n.Members-n.Reached) - len(n.Unreached); more > 0 {
			others += fmt.Sprintf(" and %d more", more)
		}
		fmt.Fprintf(&b, " Its side has %d of %d nodes; it does not reach %s.", n.Reached, n.Members, others)
	}
	if written, err := time.Parse(time.RFC3339, n.Time); err == nil && now.Sub(written) > lateAfter {
		b.WriteString("\nThis message is late: it could not be sent at that time.")
	}
	if n.Dropped > 0 {
		fmt.Fprintf(&b, "\nEarlier messages that could not be sent and were dropped: %d.", n.Dropped)
	}
	return b.String()
}

func clock(stamp string) string {
	if t, err := time.Parse(time.RFC3339, stamp); err == nil {
		stamp = t.UTC().Format("2006-01-02 15:04:05 UTC")
	}
	return stamp
}
