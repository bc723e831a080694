package notify

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"holon/crdt/state"
)

// This file has what we know of particular services: how much they take, and how they say no.

// The limits are in bytes of UTF-8. Services count characters, as code points or in UTF-16, and neither is ever more.
const (
	textBytesMax     = 16000 // Mattermost splits a post at 16,383
	telegramBytesMax = 4096
	ntfyBytesMax     = 4000 // ntfy turns more than 4,096 bytes into an attachment
	slackBytesMax    = 2000 // Discord's limit, also for webhooks in Slack's style

	answerBytesMax = 4 << 10
	// pingPause keeps within the five pings a minute that healthchecks.io records.
	pingPause = 12 * time.Second
)

// Services are known by their paths, which stay the same behind a proxy or on a server of one's own.
var (
	telegramPath = regexp.MustCompile(`(?i)/bot[^/]+/sendMessage/?$`)
	discordPath  = regexp.MustCompile(`/api(/v\d+)?/webhooks/\d+/[^/]+(/slack)?/?$`)
)

// limit is how many bytes of text the receiver gets.
func (a *attempt) limit() int {
	most := textBytesMax
	switch {
	case a.Spec.Type == state.ReceiverSlack, discordPath.MatchString(a.url.Path):
		most = slackBytesMax
	case a.Spec.Type == state.ReceiverNtfy:
		most = ntfyBytesMax
	case telegramPath.MatchString(a.url.Path):
		most = telegramBytesMax
	}
	if a.textMax > 0 {
		return min(most, a.textMax)
	}
	return most
}

// verdict is what services say in the body of an answer.
type verdict struct {
	OK         *bool   `json:"ok"`          // Slack, Uptime Kuma
	RetryAfter float64 `json:"retry_after"` // Discord
	Parameters struct {
		RetryAfter float64 `json:"retry_after"`
	} `json:"parameters"` // Telegram
}

// judge reads an answer. No error quotes its body, since that may quote the URL.
func (a *attempt) judge(answer *http.Response) error {
	code, host := answer.StatusCode, a.url.Host
	if code/100 == 2 && a.Spec.Type != state.ReceiverHeartbeat && a.Spec.Type != state.ReceiverSlack {
		return nil
	}
	body, _ := io.ReadAll(io.LimitReader(answer.Body, answerBytesMax)) // without it, the status decides
	var v verdict
	_ = json.Unmarshal(body, &v) // most bodies are something else
	advice, ofMessage := "", false
	switch text := strings.TrimSpace(string(body)); {
	case code/100 == 2 && text == "OK (not found)":
		return fmt.Errorf("%s answered that the check was not found; check the URL", host)
	case code/100 == 2 && text == "OK (rate limited)":
		return refusal{error: fmt.Errorf("%s ignored the heartbeat, because it gets too many; choose a longer --every", host), wait: pingPause}
	case code/100 == 2 && v.OK != nil && !*v.OK:
		return fmt.Errorf("%s answered that it did not take it; check the URL", host)
	case code/100 == 2:
		return nil
	case code/100 == 3:
		advice = "; holon follows no redirects, so give it the final URL"
	case code == http.StatusUnauthorized || code == http.StatusForbidden:
		advice = "; check the password or token"
	case code == http.StatusNotFound:
		advice = "; check the URL"
	case code == http.StatusBadRequest && discordPath.MatchString(a.url.Path) && !strings.Contains(a.url.Path, "/slack"):
		advice = "; for Discord, add /slack to the URL"
	case code == http.StatusBadRequest, code == http.StatusRequestEntityTooLarge, code == http.StatusUnprocessableEntity:
		ofMessage = true
	}
	wait := a.retryAfter(answer.Header, &v)
	if wait > 0 {
		advice, ofMessage = fmt.Sprintf(", and asks for a pause of %v", wait), false
	}
	return refusal{fmt.Errorf("%s answered %d %s%s", host, code, http.StatusText(code), advice), ofMessage, wait}
}

// retryAfter is the pause that an answer asks for. The header goes first: Discord's field has been in milliseconds too.
func (a *attempt) retryAfter(h http.Header, v *verdict) time.Duration {
	seconds, err := strconv.ParseFloat(h.Get("Retry-After"), 64)
	if until, notDate := http.ParseTime(h.Get("Retry-After")); notDate == nil {
		now, noDate := http.ParseTime(h.Get("Date")) // by the server's own clock
		if noDate != nil {
			now = a.now
		}
		seconds = until.Sub(now).Seconds()
	} else if err != nil {
		seconds = max(v.RetryAfter, v.Parameters.RetryAfter)
	}
	if seconds > 0 { // which NaN is not
		return time.Duration(min(seconds, (24*time.Hour).Seconds()) * float64(time.Second))
	}
	return 0
}
