package live

import (
	"errors"
	"fmt"
	"strings"

	"holon/testnet/story"
)

// peers are two pods on two hosts that know each other by name, as those of a database do.
var peers = `apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  replicas: 2
  serviceName: db
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 1
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: db}}}]
      containers:
      - {name: db, image: "` + webImage + `", imagePullPolicy: IfNotPresent, command: [web]}
---
apiVersion: v1
kind: Service
metadata: {name: db}
spec: {clusterIP: None, selector: {app: db}, ports: [{port: 8080}]}
`

// podNetwork has a pod reach one of another host by its name, and again after all that can happen to that host.
func (p *performer) podNetwork() error {
	if err := p.Do(story.Command{Verb: "nodes", Args: []string{"5"}}); err != nil {
		return err
	}
	if _, err := p.holon(story.Command{}, peers, "apply", "-f", "-"); err != nil {
		return err
	}
	ctx, near := p.t.Context(), p.fabric.Hosts[0]
	says := func(words string, args ...string) error {
		out, err := near.Holon(ctx, "", args...)
		if err == nil && !strings.Contains(out, words) {
			err = fmt.Errorf("%q is not in %q", words, out)
		}
		return err
	}
	talk := func() error {
		return says("host db-1,", "exec", "db-0", "--", "web", "-get", "http://db-1.db:8080/")
	}
	if err := p.Until(answeredWithin, "db-0 reaches db-1 by name", talk); err != nil {
		return err
	}
	pods, err := p.pods(story.Command{}, "db")
	if err != nil || len(pods) != 2 {
		return errors.Join(fmt.Errorf("%d pods of db", len(pods)), err)
	}
	if err := p.Until(0, "db-1 has seen the address of db-0", func() error {
		return says("GET / from "+pods[0].Status.PodIP+":", "logs", "db-1")
	}); err != nil {
		return err
	}
	far, err := p.fabric.Host(pods[1].node())
	if err != nil {
		return err
	}
	if near, err = p.fabric.Host(pods[0].node()); err != nil {
		return err
	}
	byAddress := func() error {
		return says("host db-1,", "exec", "db-0", "--", "web", "-get", "http://"+pods[1].Status.PodIP+":8080/")
	}
	unnamed := func() error {
		err := says("", "exec", "db-0", "--", "web", "-get", "http://db-1.db.default.svc.cluster.local.:8080/")
		if err == nil || !strings.Contains(err.Error(), "no such host") {
			return errors.Join(errors.New("the name is still there"), err)
		}
		return nil
	}
	for _, step := range []struct {
		then     string
		do, look func() error
	}{
		{"a cut takes the name away", func() error { return p.fabric.Partition(ctx, []string{far.Name}) }, unnamed},
		{"they talk after the heal", func() error { return p.fabric.Heal(ctx) }, talk},
		{"they talk after a change of address", func() error { return p.fabric.ChangeAddress(ctx, far.Name) }, talk},
		{"they talk without a daemon", func() error { return far.Kill(ctx) }, byAddress},
		{"they talk after a power cut", func() error { return errors.Join(far.PowerCut(ctx), far.Start(ctx, "")) }, talk},
	} {
		if err := step.do(); err != nil {
			return err
		}
		if err := p.Until(answeredWithin, step.then, step.look); err != nil {
			return fmt.Errorf("%s: %w", step.then, err)
		}
	}
	_, err = p.holon(story.Command{}, peers, "delete", "-f", "-")
	return err
}
