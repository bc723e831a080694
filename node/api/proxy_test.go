package api

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gorilla/websocket"
	"k8s.io/client-go/rest"

	"holon/crdt/state"
	"holon/node/api/cache"
)

// TestProxy: programs in pods answer below the path of their pod or Service, whatever the method, and hear nothing of
// the credential.
func TestProxy(t *testing.T) {
	f := serve(t)
	page := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/moved":
			http.Redirect(w, r, "/there", http.StatusFound)
		case "/socket":
			c, err := (&websocket.Upgrader{}).Upgrade(w, r, nil)
			if err != nil {
				return
			}
			defer c.Close()
			kind, text, err := c.ReadMessage()
			if err == nil {
				_ = c.WriteMessage(kind, append([]byte("heard "), text...))
			}
		default:
			body, _ := io.ReadAll(r.Body)
			fmt.Fprintf(w, "%s %s %s %q", r.Method, r.URL, body, r.Header.Get("Authorization"))
		}
	}))
	defer page.Close()
	f.backend.behind = page.Listener.Addr().String()
	_, err := f.kube.AppsV1().Deployments("default").Create(f.ctx, deployment("web", 1), create)
	check(t, err)
	const pod, services = "/api/v1/namespaces/default/pods/web-0-00", "/api/v1/namespaces/default/services/"
	f.backend.setTime(someday)
	f.do("POST", accountsPath, `{"metadata":{"name":"robot"}}`).want(t, http.StatusCreated)
	robot := f.account("robot", "{}")
	f.doWith(robot, "GET", pod+":8080/proxy/a", "").want(t, http.StatusForbidden, "pods/proxy")
	f.bind("default", "robot", "edit", "system:serviceaccount:default:robot")
	f.doWith(robot, "GET", pod+":8080/proxy/a/b?c=d", "").want(t, http.StatusOK, `GET /a/b?c=d  ""`)
	f.do("POST", pod+":8080/proxy/", "text").want(t, http.StatusOK, `POST / text`)
	f.do("GET", pod+":1/proxy/", "").want(t, http.StatusServiceUnavailable, "nothing listens")
	f.do("GET", pod+":none/proxy/", "").want(t, http.StatusBadRequest, "has no port")
	f.do("GET", services+"web/proxy/", "").want(t, http.StatusNotFound)

	f.do("POST", "/api/v1/namespaces/default/services", `{"apiVersion":"v1","kind":"Service","metadata":{"name":"web"},"spec":{"ports":[{"name":"http","port":80}],"selector":{"app":"web"}}}`,
		"Content-Type: application/json").want(t, http.StatusCreated)
	f.do("GET", services+"web:http/proxy/", "").want(t, http.StatusServiceUnavailable, "no endpoints available")
	slice := func(ready bool) {
		check(t, f.cache.Apply([]cache.Object{{Key: cache.Key{Resource: state.EndpointSlices, Namespace: "default", Name: "web-1"}, Source: cache.Decoded(map[string]any{
			"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "addressType": "IPv4",
			"metadata": map[string]any{"name": "web-1", "namespace": "default", "uid": "u", "labels": map[string]any{"kubernetes.io/service-name": "web"}},
			"ports":    []any{map[string]any{"name": "http", "port": int64(8080)}},
			"endpoints": []any{map[string]any{
				"addresses": []any{"10.0.0.1"}, "conditions": map[string]any{"ready": ready}, "targetRef": map[string]any{"kind": "Pod", "name": "web-0-00"},
			}},
		})}}, nil))
	}
	slice(false)
	f.do("GET", services+"web:http/proxy/", "").want(t, http.StatusServiceUnavailable, "no endpoints available")
	slice(true)
	for _, port := range []string{"", ":80", ":http"} {
		f.do("GET", services+"web"+port+"/proxy/x", "").want(t, http.StatusOK, "GET /x")
	}
	f.do("GET", services+"web:81/proxy/x", "").want(t, http.StatusBadRequest, "has no port")

	tls, err := rest.TLSConfigFor(f.config)
	check(t, err)
	c, answer, err := (&websocket.Dialer{TLSClientConfig: tls}).DialContext(f.ctx, strings.Replace(f.url, "https:", "wss:", 1)+services+"web/proxy/socket", nil)
	check(t, err)
	defer answer.Body.Close()
	defer c.Close()
	check(t, c.WriteMessage(websocket.TextMessage, []byte("hello")))
	if _, text, err := c.ReadMessage(); err != nil || string(text) != "heard hello" {
		t.Errorf("a WebSocket says %q, %v", text, err)
	}
}

func TestAConnectionToAPodSaysWhyItFailed(t *testing.T) {
	client, server := net.Pipe()
	c := &podConn{Conn: client, ended: make(chan struct{}), err: errors.New("nothing listens")}
	close(c.ended)
	check(t, server.Close())
	for name, use := range map[string]func([]byte) (int, error){"read": c.Read, "write": c.Write} {
		if _, err := use(make([]byte, 1)); !errors.Is(err, c.err) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
