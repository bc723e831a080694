package api

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/gorilla/websocket"
	"k8s.io/client-go/rest"
)

const watchedMaps = "/api/v1/namespaces/default/configmaps"

func TestAWatchThatCannotResumeEndsWithAnEvent(t *testing.T) {
	f := serve(t)
	f.do("GET", watchedMaps+"?watch=true&resourceVersion=77", "").want(t, http.StatusOK, `"type":"ERROR"`, `"code":410`)
}

func TestWatchesBeginAsAsked(t *testing.T) {
	f := serve(t)
	for _, name := range []string{"one", "two"} {
		f.do("POST", watchedMaps, `{"metadata": {"name": "`+name+`"}}`).want(t, http.StatusCreated)
	}
	const older, brief = "/api/v1/watch/namespaces/default/configmaps", "?timeoutSeconds=1"
	f.do("GET", older+brief, "").want(t, http.StatusOK, `"ADDED"`, `"one"`, `"two"`)
	f.do("GET", older+"/one"+brief, "").want(t, http.StatusOK, `"ADDED"`, `"one"`).wantNot(t, `"two"`)
	f.do("GET", older+brief, "", "Impersonate-User: ann").want(t, http.StatusForbidden, "cannot watch")
	f.do("GET", watchedMaps+brief+"&watch=true&sendInitialEvents=false&resourceVersionMatch=NotOlderThan", "").want(t, http.StatusOK).wantNot(t, `"ADDED"`)
}

func TestAWatchOverAWebSocketHasOneEventInEachMessage(t *testing.T) {
	f := serve(t)
	for _, name := range []string{"one", "two"} {
		f.do("POST", watchedMaps, `{"metadata": {"name": "`+name+`", "labels": {"a": "b"}}}`).want(t, http.StatusCreated)
	}
	secured, err := rest.TLSConfigFor(f.config)
	check(t, err)
	for accept, kind := range map[string]int{typeJSON: websocket.TextMessage, typeProtobuf: websocket.BinaryMessage} {
		url := "wss" + strings.TrimPrefix(f.url, "https") + watchedMaps + "?watch=true&labelSelector=a"
		conn, answer, err := (&websocket.Dialer{TLSClientConfig: secured}).DialContext(f.ctx, url, http.Header{"Accept": {accept}})
		check(t, err)
		for _, name := range []string{"one", "two"} {
			if got, message, err := conn.ReadMessage(); err != nil || got != kind || strings.Count(string(message), "ADDED") != 1 || !strings.Contains(string(message), name) {
				t.Errorf("%s: a message of type %d: %q, %v", accept, got, message, err)
			}
		}
		check(t, errors.Join(answer.Body.Close(), conn.Close()))
	}
}
