package live

import (
	"errors"
	"fmt"
	"strings"
	"sync"

	"holon/testnet/story"
)

// guarded lets only friends reach the vault, and friends reach nothing else.
const guarded = `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: vault}
spec:
  podSelector: {matchLabels: {app: vault}}
  ingress: [{from: [{podSelector: {matchLabels: {app: friend}}}], ports: [{port: http}]}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: friend}
spec:
  podSelector: {matchLabels: {app: friend}}
  policyTypes: [Egress]
  egress: [{to: [{podSelector: {matchLabels: {app: vault}}}]}]
---
apiVersion: v1
kind: Service
metadata: {name: vault}
spec:
  type: NodePort
  selector: {app: vault}
  ports: [{port: 80, targetPort: http, nodePort: ` + nodePort + `}]
---
apiVersion: v1
kind: Service
metadata: {name: stranger}
spec:
  selector: {app: stranger}
  ports: [{port: 80, targetPort: http}]
`

// guardedPod takes an app and a node.
var guardedPod = `---
apiVersion: v1
kind: Pod
metadata: {name: %[1]s-%[2]s, labels: {app: %[1]s}}
spec:
  nodeName: %[2]s
  terminationGracePeriodSeconds: 1
  containers:
  - name: web
    image: ` + webImage + `
    imagePullPolicy: IfNotPresent
    command: ["web"]
    ports: [{name: http, containerPort: 8080}]
    readinessProbe: {httpGet: {port: http}, periodSeconds: 1, timeoutSeconds: 5}
`

// policies tries each way to a pod with NetworkPolicies, and then without: what was denied has to work then.
func (p *performer) policies() error {
	if err := p.Do(story.Command{Verb: "nodes", Args: []string{"5"}}); err != nil {
		return err
	}
	manifest, names := guarded, []string{"vault-n1", "friend-n1", "friend-n2", "stranger-n1", "stranger-n2"}
	for _, name := range names {
		app, node, _ := strings.Cut(name, "-")
		manifest += fmt.Sprintf(guardedPod, app, node)
	}
	if _, err := p.holon(story.Command{}, manifest, "apply", "-f", "-"); err != nil {
		return err
	}
	at := map[string]string{}
	for _, name := range names {
		err := p.Until(answeredWithin, name+" passes its probe", func() error {
			var one pod
			if err := p.read(story.Command{}, &one, "get", "pod", name); err != nil || !one.ready() {
				return errors.Join(err, fmt.Errorf("%s is %+v", name, one.Status))
			}
			at[name] = one.Status.PodIP + ":8080"
			return nil
		})
		if err != nil {
			return err
		}
	}
	var allowed, denied [][2]string
	for _, node := range []string{"n1", "n2"} {
		friend, stranger := "friend-"+node, "stranger-"+node
		allowed = append(allowed, [][2]string{{friend, "vault"}, {friend, at["vault-n1"]}, {"vault-n1", at[stranger]}}...)
		denied = append(denied, [][2]string{
			{stranger, "vault"}, {stranger, at["vault-n1"]}, {stranger, fmt.Sprint(p.fabric.Hosts[0].Address(), ":", nodePort)},
			{friend, "stranger"}, {friend, at["stranger-n1"]},
		}...)
	}
	works := func() error {
		return p.Until(answeredWithin, "what is allowed works", func() error { return p.connects(allowed, true) })
	}
	if err := errors.Join(works(), p.policyOutlivesDaemon(), works()); err != nil {
		return err
	}
	if err := p.connects(denied, false); err != nil {
		return err
	}
	const explained = "NetworkPolicy vault allows ingress to 8080/TCP from default/friend-n1, default/friend-n2 only"
	if why, err := p.holon(story.Command{}, "", "why", "service/vault"); err != nil || !strings.Contains(why, explained) {
		return errors.Join(err, fmt.Errorf("holon why says %s", why))
	}
	if _, err := p.holon(story.Command{}, "", "delete", "netpol", "vault", "friend"); err != nil {
		return err
	}
	err := p.Until(answeredWithin, "all is open", func() error { return errors.Join(p.connects(denied, true), p.hasPolicyTable(false)) })
	_, gone := p.holon(story.Command{}, manifest, "delete", "--ignore-not-found", "-f", "-")
	return errors.Join(err, gone)
}

// policyOutlivesDaemon has the network process of n1 restore its table alone.
func (p *performer) policyOutlivesDaemon() error {
	ctx, h := p.t.Context(), p.fabric.Hosts[0]
	if err := h.Kill(ctx); err != nil {
		return err
	}
	if _, err := h.Enter(ctx, "", "nft", "delete", "table", "inet", policyTable); err != nil {
		return err
	}
	return errors.Join(p.Until(answeredWithin, "the table is back", func() error { return p.hasPolicyTable(true) }), h.Start(ctx, ""))
}

const policyTable = "holon-policy-10.96.0.0"

func (p *performer) hasPolicyTable(want bool) error {
	tables, err := p.fabric.Hosts[0].Enter(p.t.Context(), "", "nft", "list", "tables")
	if err == nil && strings.Contains(tables, policyTable) != want {
		err = fmt.Errorf("n1 has %s", tables)
	}
	return err
}

// connects has pods fetch a page each, all at once because a denied one may wait for its timeout.
func (p *performer) connects(ways [][2]string, want bool) error {
	errs := make([]error, len(ways))
	var all sync.WaitGroup
	for i, way := range ways {
		all.Go(func() {
			page, err := p.holon(story.Command{}, "", "exec", way[0], "--", "web", "-get", "http://"+way[1]+"/")
			if said := fmt.Sprint(page, err); want && !strings.Contains(said, "hello from") || !want && !strings.Contains(said, `Get "http`) {
				errs[i] = fmt.Errorf("%s to %s, want a page = %v: %s", way[0], way[1], want, said)
			}
		})
	}
	all.Wait()
	return errors.Join(errs...)
}
