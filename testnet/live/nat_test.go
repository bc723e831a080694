package live

import (
	"errors"
	"fmt"
	"strings"

	"holon/testnet/live/hosts"
	"holon/testnet/story"
)

// onHost is one pod on a host, and a Service for it. Both are called on-HOST.
const onHost = `apiVersion: apps/v1
kind: DaemonSet
metadata: {name: on-%[1]s}
spec:
  selector: {matchLabels: {app: on-%[1]s}}
  template:
    metadata: {labels: {app: on-%[1]s}}
    spec:
      nodeSelector: {kubernetes.io/hostname: %[1]s}
      terminationGracePeriodSeconds: 1
      containers:
      - name: web
        image: ` + webImage + `
        imagePullPolicy: IfNotPresent
        command: ["web"]
        env: [{name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
---
apiVersion: v1
kind: Service
metadata: {name: on-%[1]s}
spec:
  selector: {app: on-%[1]s}
  ports: [{port: 80, targetPort: 8080}]
`

// pin applies or deletes what onHost says, for some hosts.
func (p *performer) pin(verb string, on ...*hosts.Host) error {
	return hosts.Each(on, func(h *hosts.Host) error {
		_, err := h.Holon(p.t.Context(), fmt.Sprintf(onHost, h.Name), verb, "-f", "-")
		return err
	})
}

// pinnedPod is the pod of one host as another one sees it, if that is Ready.
func (p *performer) pinnedPod(from, on *hosts.Host) (pod, error) {
	pods, err := p.pods(story.Command{Options: map[string]string{"on": from.Name}}, "on-"+on.Name)
	if err != nil || len(pods) != 1 || !pods[0].ready() {
		return pod{}, errors.Join(fmt.Errorf("%s sees on %s: %v", from.Name, on.Name, describe(pods)), err)
	}
	return pods[0], nil
}

// nat puts two hosts behind a symmetric NAT each, so that neither can dial the other and they stay on a relay.
func (p *performer) nat() error {
	if err := p.Do(story.Command{Verb: "nodes", Args: []string{"5"}}); err != nil {
		return err
	}
	ctx, a, b := p.t.Context(), p.fabric.Hosts[3], p.fabric.Hosts[4]
	// Holes to the other hosts do not count. Those have public addresses, so an attempt to punch one succeeds.
	before := p.holes(a, b) + p.holes(b, a)
	if err := errors.Join(a.BehindNAT(ctx), b.BehindNAT(ctx), p.pin("apply", a, b)); err != nil {
		return err
	}
	err := p.Until(answeredWithin, "hosts behind NAT reach each other", func() error { return errors.Join(p.reaches(a, b), p.reaches(b, a)) })
	if err == nil && p.holes(a, b)+p.holes(b, a) > before {
		err = errors.New("a daemon claims a hole in a symmetric NAT")
	}
	return errors.Join(err, p.pin("delete", a, b))
}

// holes counts how often one host has said that it punched a hole to another.
func (p *performer) holes(from, to *hosts.Host) int {
	p.t.Helper()
	n, err := from.SaidAll("punched a hole", fmt.Sprintf("address=/ip4/%s/", to.Address()))
	if err != nil {
		p.t.Error(err)
	}
	return n
}

// reaches tries what one host and its pod can ask of the pod of another host.
func (p *performer) reaches(from, to *hosts.Host) error {
	near, err1 := p.pinnedPod(from, from)
	far, err2 := p.pinnedPod(from, to)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	for _, c := range []struct{ command, want string }{
		{"logs " + far.name(), "listens on"},
		{"exec " + far.name() + " -- web -get http://127.0.0.1:8080/", far.name()},
		{"exec " + near.name() + " -- web -get http://on-" + to.Name + "/", far.name()},
		{"exec " + near.name() + " -- web -get http://" + far.Status.PodIP + ":8080/", far.name()},
	} {
		if out, err := from.Holon(p.t.Context(), "", strings.Fields(c.command)...); err != nil || !strings.Contains(out, c.want) {
			return errors.Join(fmt.Errorf("on %s, holon %s says %q", from.Name, c.command, out), err)
		}
	}
	return nil
}
