package client

import (
	"bytes"
	"encoding/pem"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
)

func TestAnotherMemberIsAsked(t *testing.T) {
	var mu sync.Mutex
	var writes []string
	var ca []byte
	serve := func(name string, answers bool) string {
		s := httptest.NewTLSServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			if r.Method != http.MethodPost {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			if writes = append(writes, name+" "+r.Header.Get("Authorization")); !answers {
				panic(http.ErrAbortHandler)
			}
		}))
		t.Cleanup(s.Close)
		ca = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})
		return s.URL
	}
	listen := func() (net.Listener, string) {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Close() })
		return l, "https://" + l.Addr().String()
	}
	up, spare, dying := serve("up", true), serve("spare", true), serve("dying", false)
	_, frozen := listen()
	closed, down := listen()
	closed.Close()

	for name, c := range map[string]struct {
		first, second, flag string
		foreign, stay       bool
		write               string // the only one that any server gets
		moves, fails        bool
	}{
		"its node is up":            {first: up, second: spare, write: "up Bearer n1"},
		"its node is down":          {first: down, second: spare, write: "spare Bearer n1", moves: true},
		"its node is frozen":        {first: frozen, second: spare, write: "spare Bearer n1", moves: true},
		"its node dies in a write":  {first: dying, second: spare, write: "dying Bearer n1", fails: true},
		"the user named the node":   {first: down, second: spare, flag: "n1", fails: true},
		"the command needs its own": {first: down, second: spare, stay: true, fails: true},
		"another cluster":           {first: down, second: spare, foreign: true, fails: true},
		"all are down":              {first: down, second: down + "/", fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			config := clientcmdapi.NewConfig()
			config.CurrentContext = "n1"
			for node, server := range map[string]string{"n1": c.first, "n2": c.second} {
				config.Clusters[node] = &clientcmdapi.Cluster{Server: server, CertificateAuthorityData: ca}
				config.AuthInfos[node] = &clientcmdapi.AuthInfo{Token: node}
				config.Contexts[node] = &clientcmdapi.Context{Cluster: node, AuthInfo: node, Namespace: node}
			}
			if c.foreign { // it would pass the handshake, so only the comparison keeps the client away
				config.Clusters["n2"].CertificateAuthorityData = slices.Concat(ca, ca)
			}
			var said bytes.Buffer
			a := &App{Out: io.Discard, Err: &said, Kubeconfig: filepath.Join(t.TempDir(), "config"), Context: c.flag, RequestTimeout: "30s"}
			if err := clientcmd.WriteToFile(*config, a.Kubeconfig); err != nil {
				t.Fatal(err)
			}
			client, err := a.Connect()
			if err != nil {
				t.Fatal(err)
			}
			if c.stay {
				client.Stay()
			}
			_, err = client.Do(t.Context(), Request{Method: http.MethodPost, Path: "/things", Body: []byte("{}")})
			if errors.Is(err, ErrUnreachable) != c.fails || !c.fails && err != nil {
				t.Errorf("the write ends with %v", err)
			}
			mu.Lock()
			defer mu.Unlock()
			if got := strings.Join(writes, ", "); got != c.write || client.Namespace != "n1" {
				t.Errorf("written to %q in the namespace %s, want %q", got, client.Namespace, c.write)
			}
			writes = nil
			if strings.Contains(said.String(), `(context "n2")`) != c.moves {
				t.Errorf("it says %q", &said)
			}
		})
	}
}
