package live

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	soakClientPause = 2 * time.Second
	soakFollowTime  = 5 * time.Second // of one log
)

// soakClient does one thing again and again, through a node that is never killed.
type soakClient struct {
	name string
	once func(ctx context.Context, node string) error
}

// A log can be asked for just when its pod goes, or its node. Any other failure is holon's.
var (
	errPodGone  = errors.New("its pod had just ended")
	errNodeAway = errors.New("its node was cut off or killed")
)

func (s *soak) clients() []soakClient {
	return []soakClient{
		{name: "ConfigMaps created, replaced and deleted", once: s.churnConfigMap},
		{name: "custom objects created, patched and deleted", once: s.churnWidget},
		{name: "lists", once: s.listAny},
		{name: "watches of pods", once: s.watch(podsPath)},
		{name: "watches of ConfigMaps", once: s.watch("/api/v1/configmaps")},
		{name: "logs followed", once: s.followLog},
	}
}

func (c soakClient) run(ctx context.Context, t *testing.T, node string) {
	var done, gone, away, failed int
	var last error
	for ; ctx.Err() == nil; pause(ctx, soakClientPause) {
		switch err := c.once(ctx, node); {
		case err == nil:
			done++
		case errors.Is(err, errPodGone):
			gone++
		case errors.Is(err, errNodeAway):
			away++
		case ctx.Err() == nil:
			failed, last = failed+1, fmt.Errorf("%s: %w", time.Now().Format(time.TimeOnly), err)
		}
	}
	if t.Logf("%s: %d %s, %d failed", node, done, c.name, failed); gone+away > 0 {
		t.Logf("%s: %d more because %v, and %d because %v", node, gone, errPodGone, away, errNodeAway)
	}
	if done <= gone+away || failed > 0 {
		t.Errorf("VIOLATION: %s: %s: %d of %d failed; the last error: %v", node, c.name, failed, done+failed, last)
	}
}

// churnConfigMap never uses a name twice, so that whatever a deleted object leaves behind adds up.
func (s *soak) churnConfigMap(ctx context.Context, node string) error {
	name := fmt.Sprintf("churn-%x", rand.Uint64())
	_, created := s.apis[node].send(http.MethodPost, configMaps, name, strings.Repeat("a", 1000))
	_, replaced := s.apis[node].send(http.MethodPut, configMaps+"/"+name, name, strings.Repeat("b", 1000))
	return errors.Join(created, replaced, s.call(ctx, node, http.MethodDelete, "/api/v1/namespaces/default/configmaps/"+name, discard))
}

const (
	widgets          = "/apis/example.com/v1/namespaces/default/widgets"
	widgetDefinition = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: widgets, kind: Widget}
  versions:
  - name: v1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            properties: {size: {type: integer, default: 1}}
            x-kubernetes-validations: [{rule: self.size >= oldSelf.size}]
`
)

func (s *soak) allServeWidgets() (err error) {
	for _, node := range s.nodes {
		err = errors.Join(err, s.call(s.ctx, node, http.MethodGet, widgets, discard))
	}
	return err
}

// churnWidget has a default applied and a CEL rule checked each time.
func (s *soak) churnWidget(ctx context.Context, node string) error {
	name := fmt.Sprintf("churn-%x", rand.Uint64())
	write := func(method, path, contentType, body string) error {
		request, err := http.NewRequestWithContext(ctx, method, "http://holon"+path, strings.NewReader(body))
		if err != nil {
			return err
		}
		request.Header.Set("Content-Type", contentType)
		return s.send(node, request, discard)
	}
	return errors.Join(
		write(http.MethodPost, widgets, "application/json", `{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"`+name+`"},"spec":{}}`),
		write(http.MethodPatch, widgets+"/"+name, "application/merge-patch+json", `{"spec":{"size":2}}`),
		s.call(ctx, node, http.MethodDelete, widgets+"/"+name, discard),
	)
}

func (s *soak) listAny(ctx context.Context, node string) error {
	paths := []string{podsPath, "/api/v1/nodes", "/api/v1/configmaps", "/apis/apps/v1/replicasets", widgets}
	return s.call(ctx, node, http.MethodGet, paths[rand.IntN(len(paths))], discard)
}

// watch reads events until the node ends the watch as it was asked to.
func (s *soak) watch(path string) func(context.Context, string) error {
	read := func(body io.Reader) error {
		events := json.NewDecoder(body)
		for count := 0; ; count++ {
			var event struct {
				Type   string
				Object struct{ Message string }
			}
			switch err := events.Decode(&event); {
			case errors.Is(err, io.EOF) && count > 0:
				return nil
			case err != nil:
				return fmt.Errorf("after %d events: %w", count, err)
			case event.Type == "ERROR":
				return errors.New(event.Object.Message)
			}
		}
	}
	return func(ctx context.Context, node string) error {
		return s.call(ctx, node, http.MethodGet, path+"?watch=1&timeoutSeconds=45", read)
	}
}

// followLog follows the log of any ready pod for a while, and hangs up.
func (s *soak) followLog(ctx context.Context, node string) error {
	before := s.fault.Load()
	ready, err := s.readyPods(node)
	if len(ready) == 0 {
		return cmp.Or(err, errNodeAway) // a small side, which has yet to start its stand-ins
	}
	p := ready[rand.IntN(len(ready))]
	ctx, cancel := context.WithTimeout(ctx, soakFollowTime)
	defer cancel()
	err = s.call(ctx, node, http.MethodGet, podsPath+"/"+p.name()+"/log?follow=true", func(body io.Reader) error {
		if line, err := bufio.NewReader(body).ReadString('\n'); line != "asleep\n" {
			return fmt.Errorf("the log of %s begins with %q: %v", p.name(), line, err)
		}
		_ = discard(body) // ends with the pod, a fault or ctx
		return nil
	})
	if err == nil {
		return nil
	}
	if before.parts(node, p.Spec.NodeName) || s.fault.Load().parts(node, p.Spec.NodeName) {
		return errNodeAway
	}
	pause(s.ctx, time.Second) // until its node has told this one
	if ready, unread := s.readyPods(node); unread == nil && !slices.ContainsFunc(ready, func(o pod) bool { return o.name() == p.name() }) {
		return errPodGone
	}
	return err
}

func (s *soak) readyPods(node string) ([]pod, error) {
	var list struct{ Items []pod }
	err := s.read(node, podsPath, &list)
	return slices.DeleteFunc(list.Items, func(p pod) bool { return !p.ready() }), err
}
