package gitops

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
)

var lastAppliedPath = "/metadata/annotations/" + strings.ReplaceAll(corev1.LastAppliedConfigAnnotation, "/", "~1")

// rival is a conflict between two runs of one source, which the next run answers.
type rival struct {
	key  cache.Key
	path string
}

// applied finds the objects that have the source's mark. They are the only inventory: a list in the status would miss what a node
// wrote just before it died.
func (t *task) applied() (objects []holonv1.GitObject, rivals []rival) {
	now := t.cfg.Cache.Now()
	owners := ownersOfData(now)
	for kind := range kinds.In(now).Rows() {
		if !kind.Shown() || kind.Source != state.Stored {
			continue
		}
		for _, o := range now.List(kind.Resource, "") {
			mark, _ := cache.MetaMap(o.Value(), "labels")[state.GitLabel].(string)
			if mark == "" || mark != state.GitMark(string(t.source.UID), o.Resource, o.Namespace, o.Name) {
				continue
			}
			conflicts := t.cfg.Conflicts(state.MakeKey(o.Resource, o.Namespace, o.Name))
			lost := t.lostTexts(o, conflicts, mark)
			objects = append(objects, holonv1.GitObject{
				APIVersion: kind.APIVersion, Kind: kind.Kind, Resource: o.Resource, Namespace: o.Namespace, Name: o.Name, Lost: lost,
				Lasts: slices.Contains(neverPruned, kind.Kind), Owns: owners[o.Key],
			})
			for i := range conflicts {
				c := &conflicts[i]
				if _, twin := c.LoserOf(); !twin && len(lost) > 0 || twin && len(c.Losers) == 1 && bytes.Contains(c.Losers[0].Value, []byte(mark)) {
					rivals = append(rivals, rival{o.Key, c.Path})
				}
			}
		}
	}
	return objects, rivals
}

// rivalSyncs finds the conflict that is left when both sides of a split were asked to sync, and the spec is otherwise the same.
func (t *task) rivalSyncs() (rivals []rival) {
	g := t.source
	for _, c := range t.cfg.Conflicts(keyOf(g)) {
		differs := slices.ContainsFunc(c.Losers, func(loser state.Version) bool {
			var spec state.GitSourceSpec
			err := json.Unmarshal(loser.Value, &spec)
			spec.Sync, spec.Prune = g.Spec.Sync, g.Spec.Prune
			if spec.Release != "" { // each side has passed on an order, and the newest one is in force
				spec.Commit, spec.Values = g.Spec.Commit, g.Spec.Values
			}
			return err != nil || !spec.Equal(&g.Spec)
		})
		if c.Path == "/spec" && !differs {
			rivals = append(rivals, rival{cache.Key{Resource: state.GitSources, Namespace: g.Namespace, Name: g.Name}, c.Path})
		}
	}
	return rivals
}

// lostTexts returns what this source has applied to an object on the losing sides of a merge.
func (t *task) lostTexts(o cache.Object, conflicts []state.Conflict, mark string) (texts []string) {
	for i := range conflicts {
		if conflicts[i].Path != lastAppliedPath {
			continue
		}
		for _, loser := range conflicts[i].Losers {
			if text, err := t.annotation(o, loser.Value); err == nil && strings.Contains(text, mark) {
				texts = append(texts, text)
			}
		}
	}
	return texts
}

// annotation reads a register of the annotation that apply keeps. That of a Secret is sealed.
func (t *task) annotation(o cache.Object, register []byte) (text string, err error) {
	if err := json.Unmarshal(register, &text); err != nil || o.Resource != state.Secrets {
		return text, err
	}
	value := runtime.DeepCopyJSON(o.Value())
	if err := unstructured.SetNestedField(value, text, "metadata", "annotations", corev1.LastAppliedConfigAnnotation); err != nil {
		return "", err
	}
	opened, err := t.cfg.Open(cache.Object{Key: o.Key, Source: cache.Decoded(value)})
	if err != nil {
		return "", err
	}
	text, _ = cache.MetaMap(opened.Value(), "annotations")[corev1.LastAppliedConfigAnnotation].(string)
	return text, nil
}

// settle drops the losing values of conflicts whose winners were right already, so that the run did not write them.
func (t *task) settle(ctx context.Context, rivals []rival) {
	for _, r := range rivals {
		if err := t.cfg.Settle(ctx, r.key, r.path, holonv1.KeepWinner); err != nil && !errors.Is(err, holonv1.ErrNotFound) {
			t.cfg.Log.Warn("cannot settle a conflict between two commits", "resource", r.key.Resource, "name", r.key.Name, "error", err)
		}
	}
}
