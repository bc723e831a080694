package notify

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"
	"unicode/utf16"

	"holon/crdt/state"
	"holon/node/internal/monitor/alerts"
)

func TestWhatAnAnswerMeans(t *testing.T) {
	const ntfy, beat = state.ReceiverNtfy, state.ReceiverHeartbeat
	for name, c := range map[string]struct {
		kind             string
		code             int
		retryAfter, body string
		fails            string
		wait             time.Duration
		refused          bool
	}{
		"a check":               {kind: beat, code: 200, body: "OK"},
		"an unknown check":      {kind: beat, code: 200, body: "OK (not found)", fails: "not found"},
		"too many pings":        {kind: beat, code: 200, body: "OK (rate limited)", fails: "too many", wait: pingPause},
		"an unknown monitor":    {kind: beat, code: 200, body: `{"ok":false,"msg":"s3cret"}`, fails: "did not take it"},
		"a webhook's own words": {kind: state.ReceiverWebhook, code: 200, body: `{"ok":false}`},
		"seconds":               {kind: ntfy, code: 429, retryAfter: "90", fails: "429", wait: 90 * time.Second},
		"a date":                {kind: ntfy, code: 503, retryAfter: "Tue, 01 Jan 2030 00:10:00 GMT", fails: "503", wait: 10 * time.Minute},
		"nonsense":              {kind: ntfy, code: 429, retryAfter: "NaN", fails: "429"},
		"for ever":              {kind: ntfy, code: 429, retryAfter: "1e300", fails: "429", wait: 24 * time.Hour},
		"Telegram":              {kind: ntfy, code: 429, body: `{"ok":false,"parameters":{"retry_after":35}}`, fails: "429", wait: 35 * time.Second},
		"Discord":               {kind: ntfy, code: 429, body: `{"retry_after":1.5}`, fails: "429", wait: 1500 * time.Millisecond},
		"milliseconds":          {kind: ntfy, code: 429, retryAfter: "2", body: `{"retry_after":1500}`, fails: "429", wait: 2 * time.Second},
		"this message":          {kind: ntfy, code: 400, fails: "400", refused: true},
		"every message":         {kind: ntfy, code: 401, fails: "401"},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			io.Copy(io.Discard, r.Body) // or the client may fail in its write, and never see the answer
			w.Header().Set("Date", "Tue, 01 Jan 2030 00:00:00 GMT")
			w.Header().Set("Retry-After", c.retryAfter)
			w.WriteHeader(c.code)
			io.WriteString(w, c.body)
		}))
		got := deliveryTo(c.kind, server.URL+topic).deliver(t.Context(), alerts.Cluster{ID: "cluster", Name: "shop17"}, time.Time{})
		server.Close()
		if (got.Failure == "") != (c.fails == "") || !strings.Contains(got.Failure, c.fails) || strings.Contains(got.Failure, "s3cret") ||
			got.Wait != c.wait || got.Refused != c.refused {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestALongMessageArrives(t *testing.T) {
	for _, c := range []struct {
		kind, path  string
		most, tries int
	}{
		{state.ReceiverWebhook, "/bot1:token/sendMessage?chat_id=1", 4096, 1},
		{state.ReceiverWebhook, "/api/webhooks/1/token/slack", 2000, 1},
		{state.ReceiverSlack, "/api/v10/webhooks/1/token/slack", 2000, 1},
		{state.ReceiverWebhook, "/unknown", 3000, 2},
		{state.ReceiverWebhook, "/terse", 400, 3},
	} {
		texts := make(chan string, 10)
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var got struct{ Text string }
			if err := json.NewDecoder(r.Body).Decode(&got); err != nil || len(utf16.Encode([]rune(got.Text))) > c.most {
				w.WriteHeader(http.StatusBadRequest)
			}
			texts <- got.Text
		}))
		d := deliveryTo(c.kind, server.URL+c.path)
		if c.kind == state.ReceiverSlack { // too long even without any problem, once it is escaped
			d.Message.Items[0].Summary, d.Message.Members = strings.Repeat("&", 200), 9
			for range 8 {
				d.Message.Unreached = append(d.Message.Unreached, strings.Repeat("n", 200))
			}
		}
		err := d.try(t)
		server.Close()
		if err != nil || len(texts) != c.tries || len(d.Message.Items) != 10 {
			t.Errorf("%s to %s: %v after %d tries", c.kind, c.path, err, len(texts))
		}
	}
}

func TestOneRefusalOfAMailServer(t *testing.T) {
	const toA, toB, fromA = "RCPT TO:<a@example.com>", "RCPT TO:<b@example.com>", "MAIL FROM:<a@example.com>"
	for name, c := range map[string]struct {
		server      mailServer
		missed      []alerts.Miss
		text, fails string
		refused     bool
	}{
		"a closed mailbox": {server: mailServer{replies: map[string]string{toB: "550 no"}}, missed: []alerts.Miss{{Address: "b@example.com"}}},
		"a full one":       {server: mailServer{replies: map[string]string{toA: "452 no"}}, missed: []alerts.Miss{{Address: "a@example.com", Passing: true}}},
		"that of the sender": {
			server: mailServer{replies: map[string]string{fromA: "550 no", toA: "550 no"}},
			missed: []alerts.Miss{{Address: "a@example.com"}}, text: "From: holon <b@example.com>",
		},
		"all":            {server: mailServer{replies: map[string]string{toA: "550 no", toB: "550 no"}}, fails: "was refused"},
		"a cause":        {server: mailServer{spam: "Cause:"}, text: "Run: holon status"},
		"the whole text": {server: mailServer{spam: "Seen by"}, fails: "554", refused: true},
	} {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		var serving sync.WaitGroup
		serving.Go(func() {
			for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
				c.server.serve(conn, nil)
			}
		})
		d := deliveryTo(state.ReceiverEmail, "smtp://"+listener.Addr().String())
		d.Spec.To, d.Secret[state.ReceiverPassword] = []string{"a@example.com", "b@example.com"}, nil
		got := d.deliver(t.Context(), alerts.Cluster{ID: "cluster", Name: "shop17"}, time.Time{})
		listener.Close()
		serving.Wait()
		for i := range got.Missed {
			got.Missed[i].Why = ""
		}
		if arrived := c.fails == ""; arrived != (got.Failure == "") || arrived != (c.server.text != "") || got.Refused != c.refused ||
			!strings.Contains(got.Failure, c.fails) || !strings.Contains(c.server.text, c.text) || !reflect.DeepEqual(got.Missed, c.missed) {
			t.Errorf("%s: %+v, and the server has %.200q", name, got, c.server.text)
		}
	}
}
