package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"
)

// conditionalKeys are enough for each node to be the referee of some of its own keys and of some of the others'.
const conditionalKeys = 90

// rewriter is one client that overwrites its objects in turn. Each object always goes through the same member, where the
// resourceVersion of the last answer is valid, so there are no conflicts and no reads.
type rewriter struct {
	api         *httpAPI
	path        string
	prefix      string // of the names
	content     string // the JSON beside the metadata, with a place for the value
	conditional bool
	versions    [conditionalKeys]string
	count       int
}

func configMapWriter(a *httpAPI, conditional bool) *rewriter {
	return &rewriter{api: a, path: configMapsPath, prefix: fmt.Sprint(conditional, "-"), content: `"data":{"value":"%s"}`, conditional: conditional}
}

func leaseWriter(a *httpAPI) *rewriter {
	return &rewriter{api: a, path: "/apis/coordination.k8s.io/v1/namespaces/default/leases", content: `"spec":{"holderIdentity":"%s"}`, conditional: true}
}

// next writes one object and returns how long the answer took. The first write of each creates it.
func (r *rewriter) next(ctx context.Context) (time.Duration, error) {
	key := r.count % conditionalKeys
	r.count++
	name := r.prefix + keyName(key)
	method, path, version := http.MethodPut, r.path+"/"+name, ""
	if r.versions[key] == "" {
		method, path = http.MethodPost, r.path
	} else if r.conditional {
		version = r.versions[key]
	}
	object := fmt.Appendf(nil, `{"metadata":{"name":"%s","resourceVersion":"%s"},`+r.content+`}`, name, version, valueOf(write{key, r.count}, smallValue))
	began := time.Now()
	body, err := r.api.open(ctx, method, key%r.api.members(), path, object)
	if err != nil {
		return 0, err
	}
	text, err := io.ReadAll(body)
	took := time.Since(began)
	var answer struct {
		Metadata struct{ ResourceVersion string }
	}
	err = errors.Join(err, body.Close(), json.Unmarshal(text, &answer))
	r.versions[key] = answer.Metadata.ResourceVersion
	return took, err
}

// times makes n writes. It pauses after each, so that a write does not wait for the replication of the one before.
func (r *rewriter) times(ctx context.Context, n int) (all series, err error) {
	for range n {
		took, err := r.next(ctx)
		if err != nil {
			return nil, err
		}
		all = append(all, millis(took))
		if err := sleep(ctx, 5*time.Millisecond); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// conditionalWrites times a PUT until its answer, with both clusters running all the time.
func conditionalWrites(ctx context.Context, b *bench) error {
	return b.withKubernetes(ctx, smallValue, func(k *kubernetes) error {
		return b.withHolon(ctx, 3, 0, smallValue, func(t *testnet, a *httpAPI) error {
			if err := t.awaitVoters(ctx); err != nil {
				return err
			}
			plain, ours, theirs := configMapWriter(a, false), configMapWriter(a, true), configMapWriter(k.api, true)
			ourLeases, theirLeases := leaseWriter(a), leaseWriter(k.api)
			writers := []*rewriter{plain, ours, theirs, ourLeases, theirLeases}
			for _, w := range writers {
				if _, err := w.times(ctx, 2*conditionalKeys); err != nil {
					return err
				}
			}
			for range b.rounds {
				took := map[*rewriter]series{}
				for _, w := range writers {
					var err error
					if took[w], err = w.times(ctx, b.scaled(5, 1)*conditionalKeys); err != nil {
						return err
					}
				}
				const what = "a ConfigMap with a resourceVersion"
				b.addQuantiles("conditional", what, "holon without one", took[ours], took[plain], atMost("<= 2.0x", 2), goal{})
				b.addQuantiles("conditional", what, kubernetesName, took[ours], took[theirs], atMost("<= 1.0x", 1), goal{})
				b.addQuantiles("conditional", "a Lease, by majority", kubernetesName, took[ourLeases], took[theirLeases], goal{}, goal{})
			}
			return nil
		})
	})
}

// awaitVoters waits until all three nodes vote. A single voter would have nobody to ask.
func (t *testnet) awaitVoters(ctx context.Context) error {
	return await(ctx, func() error {
		for _, node := range t.nodes {
			var quorum struct{ Voters, Next []any }
			if err := t.api(ctx, node, "/apis/holon.dev/v1/status/quorum", &quorum); err != nil {
				return err
			}
			if len(quorum.Voters) != len(t.nodes) || len(quorum.Next) > 0 {
				return fmt.Errorf("%s knows the voters %+v", node, quorum)
			}
		}
		return nil
	})
}
