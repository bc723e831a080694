package web

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"maps"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"holon/node/api/access"
)

const (
	// linksMax bounds the links that one user redeems within the life of a session, and so his sessions.
	linksMax     = 256
	bodyBytesMax = 64 << 10

	keyHeader      = "Holon-Console-Key"
	protocolHeader = "Sec-Websocket-Protocol"
	keyProtocol    = "key.console.holon.dev." // a WebSocket has no other header that a page can set
)

// session is one browser's access, proven by two secrets. Browsers send a cookie to every port of a host, where
// pods or other users may listen, so the cookie alone is worth nothing. The key is in the page's storage, which is
// per port. Scripts can read that, so the key alone is worth nothing either.
type session struct {
	cookie, key string
	user        string
	cluster     Cluster
	life        context.Context
	end         context.CancelFunc
	deployment  atomic.Pointer[deployment]

	mu        sync.Mutex
	writes    context.Context // nil: read-only
	endWrites context.CancelFunc
}

// writing lasts as long as changes are allowed, so that a terminal ends with that; nil: they are not.
func (s *session) writing() context.Context {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.writes
}

func (s *session) setWritable(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case on && s.writes == nil:
		s.writes, s.endWrites = context.WithCancel(s.life)
	case !on && s.writes != nil:
		s.endWrites()
		s.writes = nil
	}
}

// use is a link that has been redeemed. It is remembered for longer than any link is good.
type use struct {
	user string
	at   time.Time
}

type sessions struct {
	mu       sync.Mutex
	byCookie map[string]*session
	used     map[string]use // by Grant.ID
}

func (all *sessions) open(g Grant) (*session, error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	maps.DeleteFunc(all.byCookie, func(_ string, s *session) bool { return s.life.Err() != nil })
	maps.DeleteFunc(all.used, func(_ string, u use) bool { return time.Since(u.at) > access.SessionLife })
	if _, used := all.used[g.ID]; used {
		return nil, errors.New("this link has been used already")
	}
	count := 0
	for _, u := range all.used {
		if u.user == g.User {
			count++
		}
	}
	if count >= linksMax {
		return nil, errors.New("you have opened too many sessions here today: use another node")
	}
	s := &session{cookie: rand.Text(), key: rand.Text(), user: g.User, cluster: g.Cluster}
	s.life, s.end = context.WithTimeout(context.Background(), access.SessionLife)
	all.used[g.ID], all.byCookie[s.cookie] = use{g.User, time.Now()}, s
	return s, nil
}

// of finds the session of a request; nil: it has none.
func (all *sessions) of(r *http.Request) *session {
	all.mu.Lock()
	defer all.mu.Unlock()
	key, _ := keyOf(r)
	for _, cookie := range r.CookiesNamed(cookieFor(r, "").Name) {
		if s := all.byCookie[cookie.Value]; s != nil && s.life.Err() == nil && subtle.ConstantTimeCompare([]byte(key), []byte(s.key)) == 1 {
			return s
		}
	}
	return nil
}

// keyOf finds the key of a request, and the WebSocket protocols that it offers after the key.
func keyOf(r *http.Request) (key, protocols string) {
	if offer, ok := strings.CutPrefix(r.Header.Get(protocolHeader), keyProtocol); ok {
		key, protocols, _ = strings.Cut(offer, ",")
		return key, strings.TrimSpace(protocols)
	}
	return r.Header.Get(keyHeader), ""
}

// cookieFor has the port in its name, or two consoles on one host would overwrite each other's.
func cookieFor(r *http.Request, value string) *http.Cookie {
	_, port, _ := net.SplitHostPort(r.Host) // none for the scheme's default
	return &http.Cookie{
		Name: "holon-console-" + port, Value: value, Path: prefix, HttpOnly: true, SameSite: http.SameSiteStrictMode, Secure: r.TLS != nil,
	}
}

// sessionBody is what page and server say about a session.
type sessionBody struct {
	Link     string `json:"link,omitempty"`
	Key      string `json:"key,omitempty"`
	Writable bool   `json:"writable"`
}

func readSession(w http.ResponseWriter, r *http.Request) (body sessionBody, ok bool) {
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, bodyBytesMax)).Decode(&body)
	if err != nil {
		refuse(w, http.StatusBadRequest, "the body cannot be read: "+err.Error())
	}
	return body, err == nil
}

func (c *Console) signIn(w http.ResponseWriter, r *http.Request) {
	body, ok := readSession(w, r)
	if !ok {
		return
	}
	var s *session
	grant, err := c.redeem(body.Link)
	if err == nil {
		s, err = c.sessions.open(grant)
	}
	if err != nil {
		refuse(w, http.StatusUnauthorized, err.Error())
		return
	}
	http.SetCookie(w, cookieFor(r, s.cookie))
	answer(w, http.StatusCreated, sessionBody{Key: s.key})
}

func (c *Console) inSession(serve func(http.ResponseWriter, *http.Request, *session)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if s := c.sessions.of(r); s != nil {
			serve(w, r, s)
			return
		}
		refuse(w, http.StatusUnauthorized, "you are not signed in")
	}
}

func showSession(w http.ResponseWriter, _ *http.Request, s *session) {
	answer(w, http.StatusOK, sessionBody{Writable: s.writing() != nil})
}

func changeSession(w http.ResponseWriter, r *http.Request, s *session) {
	if body, ok := readSession(w, r); ok {
		s.setWritable(body.Writable)
		showSession(w, r, s)
	}
}

func signOut(w http.ResponseWriter, r *http.Request, s *session) {
	s.end()
	cookie := cookieFor(r, "")
	cookie.MaxAge = -1
	http.SetCookie(w, cookie)
	answer(w, http.StatusOK, sessionBody{})
}
