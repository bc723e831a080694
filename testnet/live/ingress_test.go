package live

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"holon/testnet/live/hosts"
	"holon/testnet/story"
	"holon/testnet/testenv"
)

// ownProxy stands for a user's reverse proxy, which publishes the web's ports on every host.
var ownProxy = `apiVersion: apps/v1
kind: DaemonSet
metadata: {name: proxy}
spec:
  selector: {matchLabels: {app: proxy}}
  template:
    metadata: {labels: {app: proxy}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: proxy
        image: ` + webImage + `
        imagePullPolicy: IfNotPresent
        command: [web]
        ports: [{containerPort: 8080, hostPort: 80}, {containerPort: 8080, hostPort: 443}]
`

// patientIngress would wait an hour for a pod, so only the loss of its host can end a request.
const patientIngress = `apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: web
  annotations: {nginx.ingress.kubernetes.io/proxy-read-timeout: "3600"}
spec:
  defaultBackend: {service: {name: web, port: {number: 80}}}
`

// TestIngressOnHosts: ports 80 and 443 are free until there is an Ingress, whoever comes second is told why it
// cannot have them, and a request to a host that has died goes to the stand-in.
func TestIngressOnHosts(t *testing.T) {
	testenv.Need(t, testenv.Hours)
	p := &performer{t: t}
	t.Cleanup(func() { p.close(t) })
	p.tell(t, func() error {
		if err := p.Do(story.Command{Verb: "nodes", Args: []string{"2"}}); err != nil {
			return err
		}
		if err := p.webPorts(); err != nil {
			return err
		}
		return p.deadBackend()
	})
}

func (p *performer) pageAt(h *hosts.Host, port, words string) error {
	return p.pageWithin("4", h, port, words)
}

func (p *performer) pageWithin(seconds string, h *hosts.Host, port, words string) error {
	page, err := h.Enter(p.t.Context(), "", "timeout", seconds, "bash", "-c", fmt.Sprintf(getPage, h.Address(), port))
	if err != nil || !strings.Contains(page, words) {
		return errors.Join(fmt.Errorf("port %s of %s says %q", port, h.Name, page), err)
	}
	return nil
}

func (p *performer) webPorts() error {
	allShow := func(port, words string) error {
		return hosts.Each(p.fabric.Hosts, func(h *hosts.Host) error { return p.pageAt(h, port, words) })
	}
	says := func(words string, args ...string) func() error {
		return func() error {
			out, err := p.holon(story.Command{}, "", args...)
			if err == nil && !strings.Contains(strings.Join(strings.Fields(out), " "), words) {
				err = fmt.Errorf("%q is not in %q", words, out)
			}
			return err
		}
	}
	for _, step := range []struct {
		verb, manifest, then string
		look                 func() error
	}{
		{"apply", ownProxy, "the pods have both ports", func() error { return errors.Join(allShow("80", "host proxy-"), allShow("443", "host proxy-")) }},
		{"apply", one + "---\n" + patientIngress, "the Ingress says who has its port", says("a pod on this node publishes", "why", "ingress/web")},
		{"delete", ownProxy, "the Ingress takes over", func() error { return allShow("80", "host web-") }},
		{"apply", ownProxy, "the pods say who has their port", says("holon answers for Ingresses at port 80", "events")},
		{"delete", ownProxy, "the Ingress goes on", func() error { return allShow("80", "host web-") }},
	} {
		if _, err := p.holon(story.Command{}, step.manifest, step.verb, "-f", "-"); err != nil {
			return err
		}
		if err := p.Until(4*answeredWithin, step.then, step.look); err != nil {
			return fmt.Errorf("%s: %w", step.then, err)
		}
	}
	return nil
}

func (p *performer) deadBackend() error {
	pods, err := p.pods(story.Command{}, "web")
	if err != nil || len(pods) != 1 {
		return errors.Join(fmt.Errorf("%d pods of web", len(pods)), err)
	}
	near, far := p.fabric.Hosts[0], p.fabric.Hosts[1]
	if near.Name == pods[0].node() {
		near, far = far, near
	}
	if err := p.pageAt(near, "80", "hello from"); err != nil { // leaves a connection to the pod, which the next request takes
		return err
	}
	if err := far.LinkDown(p.t.Context()); err != nil {
		return err
	}
	if err := p.pageWithin("90", near, "80", "HTTP/1.0 "); err != nil { // 503 if the stand-in is not ready yet
		return fmt.Errorf("the request to the dead host: %w", err)
	}
	return p.Until(4*answeredWithin, "the stand-in answers", func() error { return p.pageAt(near, "80", "hello from") })
}
