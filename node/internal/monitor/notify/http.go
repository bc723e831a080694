package notify

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"holon/crdt/state"
	"holon/node/internal/monitor/alerts"
)

const answerHeadsBytesMax = 64 << 10

// webhookBody is what a webhook gets. docs/reference/monitoring.md describes it.
type webhookBody struct {
	Version   int             `json:"version"`
	ID        string          `json:"id"`
	State     string          `json:"state"`
	Severity  string          `json:"severity"`
	Title     string          `json:"title"`
	Text      string          `json:"text"`
	URL       string          `json:"url,omitempty"`
	Cluster   string          `json:"cluster"`
	Name      string          `json:"clusterName,omitempty"`
	Node      string          `json:"node"`
	Time      string          `json:"time,omitempty"`
	Unreached []string        `json:"unreached"`
	Open      int32           `json:"open"`
	Problems  []linkedProblem `json:"problems"`
	More      int32           `json:"more"`
}

type linkedProblem struct {
	state.ProblemNews
	URL string `json:"url,omitempty"`
}

// content is the request for the receiver's type.
func (a *attempt) content() (method string, h http.Header, body []byte) {
	h = http.Header{"Content-Type": {"application/json"}}
	switch n := a.Message; a.Spec.Type {
	case state.ReceiverHeartbeat:
		return http.MethodGet, http.Header{}, nil
	case state.ReceiverNtfy:
		l := a.write(a.limit())
		priority, tag := "default", "warning"
		switch {
		case l.State != alerts.Firing:
			tag = "white_check_mark"
		case l.Severity == "critical":
			priority, tag = "high", "rotating_light"
		}
		h = http.Header{"Content-Type": {"text/plain; charset=utf-8"}, "Title": {header(l.Title)}, "Priority": {priority}, "Tags": {tag}}
		if body = []byte(l.Text); l.URL != "" {
			h.Set("Click", l.URL)
		}
	case state.ReceiverSlack:
		body, _ = json.Marshal(map[string]any{"text": a.slackText(), "unfurl_links": false, "unfurl_media": false}) // plain data
	default:
		l, problems := a.write(a.limit()), []linkedProblem{}
		for _, item := range n.Items {
			problems = append(problems, linkedProblem{item, alerts.Link(a.Console, &item)})
		}
		body, _ = json.Marshal(webhookBody{ // plain data
			Version: 1, ID: a.id(), State: l.State, Severity: l.Severity, Title: l.Title, Text: l.Text, Cluster: a.cluster.ID, Name: a.cluster.Name,
			Node: n.By.Node, Time: n.Time, Unreached: append([]string{}, n.Unreached...), Open: n.Open,
			URL: l.URL, Problems: problems, More: n.MoreBegan + n.MoreEnded,
		})
	}
	return http.MethodPost, h, body
}

// slackText is a block of code, which Slack, Mattermost and Discord all show as it is. Nothing in it can end the block, make
// a link with another text, or mention anybody.
func (a *attempt) slackText() string {
	escape := strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", "`", "'", "@", "@\u200b")
	const begin, end = "```\n", "\n```"
	room := a.limit() - len(begin+end)
	for most := room; ; most = most * 3 / 4 {
		l := alerts.Write(*a.Message, a.cluster, a.Console, a.now, most)
		if text := escape.Replace(l.Title + "\n\n" + l.Text); len(text) <= room || most == 0 {
			return begin + cut(text, room) + end
		}
	}
}

func (a *attempt) request(ctx context.Context) error {
	if a.Spec.Type == state.ReceiverNtfy && strings.Trim(a.url.Path, "/") == "" {
		return errors.New("the URL must end in a topic, as in https://ntfy.sh/TOPIC")
	}
	method, h, body := a.content()
	r, err := http.NewRequestWithContext(ctx, method, a.url.String(), bytes.NewReader(body))
	if err != nil {
		return withoutURL(err)
	}
	r.Header = h
	h.Set("User-Agent", "holon (cluster "+a.cluster.String()+")") // all that a heartbeat can say; its service shows it
	if a.user != "" {
		r.SetBasicAuth(a.user, a.password)
	} else if a.password != "" {
		h.Set("Authorization", "Bearer "+a.password)
	}
	// A transport alone follows no redirect, which could take the message and its credentials elsewhere.
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: a.tls, DisableKeepAlives: true, MaxResponseHeaderBytes: answerHeadsBytesMax}
	defer transport.CloseIdleConnections()
	answer, err := transport.RoundTrip(r)
	if err != nil {
		return withoutURL(err)
	}
	defer answer.Body.Close()
	return a.judge(answer)
}

func withoutURL(err error) error {
	if quoting, ok := errors.AsType[*url.Error](err); ok {
		return quoting.Err
	}
	return err
}
