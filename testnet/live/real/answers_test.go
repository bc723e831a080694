package real

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"holon/testnet/live/hosts"
	"holon/testnet/testenv"
)

// A node loses its power as soon as it has answered a write. It stays off until the others have been asked for the write,
// so to them it is destroyed. On a sound wire a write leaves before its answer anyway, so most rounds have a worse one.
func TestAnAnsweredWriteOutlivesItsNode(t *testing.T) {
	const rounds = 100
	testenv.Need(t, testenv.Hours)
	b := newBank(t, 3, nil, "")
	b.found()
	ctx := t.Context()
	days := []struct {
		name          string
		loss          int  // of the node's frames, in percent
		blackout      bool // the others lose their power too, and what they have not synced
		plain, warned int
	}{{name: "a sound wire"}, {name: "a lossy wire", loss: 60}, {name: "a dead wire", loss: 100}, {name: "a blackout", blackout: true}}
	for round := range rounds {
		day, node, name := &days[round%len(days)], b.nodes[round%len(b.nodes)], fmt.Sprint("write-", round)
		others := b.besides(node)
		write := b.writer(node)
		b.await(node.Name+" has a peer in step", func(ctx context.Context) error {
			alone, err := write(ctx, `"generateName": "probe-"`)
			if alone {
				return fmt.Errorf("it warns %q", onlyHere)
			}
			return err
		})
		if day.loss == 100 {
			b.sever(node, others...)
		} else {
			b.check(b.fabric.Loss(ctx, day.loss, node.Name))
		}
		alone, err := write(ctx, `"name": "`+name+`"`)
		b.check(node.Pause()) // takes a system call, and a power cut some programs
		b.check(err)
		if day.blackout {
			b.cut(b.nodes...)
		} else {
			b.cut(node)
		}
		b.check(errors.Join(b.fabric.Loss(ctx, 0, node.Name), b.fabric.Heal(ctx)))
		b.start(others...)
		if alone {
			day.warned++
		} else {
			day.plain++
			for _, h := range others { // one may have to get it from the other
				b.await(fmt.Sprintf("%s has %s, which %s answered on %s without a warning", h.Name, name, node.Name, day.name), func(ctx context.Context) error {
					_, err := h.Holon(ctx, "", "get", "configmap/"+name)
					return err
				})
			}
		}
		b.start(node)
	}
	for _, day := range days {
		t.Logf("%s: %d writes were answered without a warning and kept, and %d with it", day.name, day.plain, day.warned)
		if day.loss == 0 && day.plain == 0 {
			t.Errorf("on %s every write got the warning", day.name)
		}
	}
}

const onlyHere = "stored on this node only"

// writer creates ConfigMaps through a node, from that host itself, and says whether the answer warned of a single copy.
func (s *site) writer(h *hosts.Host) func(ctx context.Context, metadata string) (alone bool, err error) {
	s.t.Helper()
	kubeconfig, err := h.Enter(s.t.Context(), "", "cat", h.DataDir()+"/kubeconfig")
	s.check(err)
	field := func(name string) []byte { return testenv.KubeconfigField(s.t, kubeconfig, name) }
	pair, err := tls.X509KeyPair(field("client-certificate-data"), field("client-key-data"))
	s.check(err)
	config := &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(field("certificate-authority-data"))
	client := &http.Client{Transport: &http.Transport{DialContext: h.Dial, TLSClientConfig: config, DisableKeepAlives: true}, Timeout: patience}
	return func(ctx context.Context, metadata string) (bool, error) {
		request, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+h.Address().String()+":6443/api/v1/namespaces/default/configmaps",
			strings.NewReader(`{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {`+metadata+`}}`))
		if err != nil {
			return false, err
		}
		request.Header.Set("Content-Type", "application/json")
		answer, err := client.Do(request)
		if err != nil {
			return false, err
		}
		defer answer.Body.Close()
		if answer.StatusCode != http.StatusCreated {
			return false, errors.New(answer.Status)
		}
		return strings.Contains(strings.Join(answer.Header.Values("Warning"), "\n"), onlyHere), nil
	}
}
