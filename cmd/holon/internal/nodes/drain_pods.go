package nodes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/internal/typed"
	"holon/node/api/holonv1"
)

var podsPath = client.MustResource("pods").Path("", "")

// drainPod is what drain looks at of a pod.
type drainPod struct {
	namespace, name, slot, node string
	ready                       bool
	done                        bool // its work is over, or it comes with the node
	lost                        bool // its node is out of reach
	finite                      bool // it may end by itself
	stopping                    bool
}

// workload is the pod's slot without its index.
func (p drainPod) workload() string { return p.slot[:strings.LastIndexByte(p.slot, '-')+1] }

func drainPodOf(o *unstructured.Unstructured) drainPod {
	v := cli.Object{Unstructured: o}
	text := func(path ...string) string {
		s, _, _ := unstructured.NestedString(o.Object, path...)
		return s
	}
	ready, _ := v.Condition("Ready")
	phase := text("status", "phase")
	return drainPod{
		namespace: o.GetNamespace(), name: o.GetName(), slot: o.GetAnnotations()["holon.dev/slot"], node: text("spec", "nodeName"),
		ready: ready == "True", done: phase == "Succeeded" || phase == "Failed" || ofDaemonSet(o),
		lost: text("status", "reason") == "NodeUnreachable", stopping: o.GetDeletionTimestamp() != nil,
		finite: cmp.Or(text("spec", "restartPolicy"), "Always") != "Always",
	}
}

func ofDaemonSet(o *unstructured.Unstructured) bool {
	owner := metav1.GetControllerOf(o)
	return owner != nil && owner.Kind == "DaemonSet"
}

// successor is a pod of the same slot on another node, one that is ready if there is
// one.
func successor(pods map[string]drainPod, of drainPod) (found drainPod, ok bool) {
	for _, key := range slices.Sorted(maps.Keys(pods)) {
		if p := pods[key]; p.slot == of.slot && p.node != of.node && (!ok || p.ready && !found.ready) {
			found, ok = p, true
		}
	}
	return found, ok
}

// listPods gives all pods, and the version that they have.
func listPods(ctx context.Context, c *client.Client) (pods map[string]drainPod, version string, err error) {
	data, err := c.Do(ctx, client.Request{Path: podsPath})
	if err != nil {
		return nil, "", err
	}
	if version, err = c.ListVersion(data); err != nil {
		return nil, "", err
	}
	objects, err := c.DecodeObjects(data)
	if err != nil {
		return nil, "", err
	}
	pods = map[string]drainPod{}
	for _, o := range objects {
		pods[o.GetNamespace()+"/"+o.GetName()] = drainPodOf(o)
	}
	return pods, version, nil
}

// followPods calls fn with all pods, as they are and after each change, until it is
// content.
func followPods(ctx context.Context, c *client.Client, fn func(map[string]drainPod) bool) error {
	for {
		pods, version, err := listPods(ctx, c)
		if err != nil {
			return err
		}
		content := fn(pods)
		if content {
			return nil
		}
		err = c.Watch(ctx, podsPath, client.AcceptJSON, version, nil, func(ev client.Event) error {
			if ev.Type == "BOOKMARK" {
				return nil
			}
			objects, err := c.DecodeObjects(ev.Object)
			if err != nil {
				return err
			}
			key := objects[0].GetNamespace() + "/" + objects[0].GetName()
			if delete(pods, key); ev.Type != "DELETED" {
				pods[key] = drainPodOf(objects[0])
			}
			if content = fn(pods); content {
				return client.ErrStopWatch
			}
			return nil
		})
		if content || err != nil && !apierrors.IsResourceExpired(err) && !apierrors.IsGone(err) {
			return err
		}
	}
}

// A drain gives up when nothing could move at so many looks in a row. One would not do: the
// scheduler may be on another node, and needs a moment to hear of the drain.
const (
	stuckLooks    = 4
	stuckInterval = time.Second
)

var errStuck = errors.New("no pod can move")

// awaitStuck returns errStuck once waiting is pointless, or nil when ctx ends.
func (d *drain) awaitStuck(ctx context.Context, c *client.Client) error {
	for looks := 0; looks < stuckLooks; {
		if typed.Pause(ctx, stuckInterval) != nil {
			return nil
		}
		looks++
		if idle := d.idle.Load(); !noneHasAPlace(ctx, c, *idle) || len(*d.idle.Load()) != len(*idle) {
			looks = 0
		}
	}
	return errStuck
}

// idlePods lists the pods that are left, unless something is under way that may end one of them
// or let it move.
func idlePods(all, left map[string]drainPod) (idle []drainPod) {
	for _, p := range left {
		if p.finite || p.stopping {
			return nil
		}
		for _, other := range all {
			if other.node == p.node || other.node == "" || other.lost || other.done {
				continue
			}
			if other.stopping || other.workload() == p.workload() && (other.slot == p.slot || !other.ready) {
				return nil
			}
		}
		idle = append(idle, p)
	}
	return idle
}

// awaitsTurn is what nodes say of a StatefulSet's pod while another one of the set goes first.
const awaitsTurn = "moves once all other replicas are ready"

// noneHasAPlace reports whether there are pods, and the scheduler has no other node for any of them.
func noneHasAPlace(ctx context.Context, c *client.Client, pods []drainPod) bool {
	stuck := map[string]bool{} // by workload: those that await their turn behind a stuck pod are stuck, too
	for _, p := range pods {
		slot, err := slotOf(ctx, c, p)
		if err != nil || cmp.Or(slot.StandIn, slot.Home, p.node) != p.node {
			return false
		}
		if !strings.Contains(strings.Join(slot.Reasons, " "), awaitsTurn) {
			stuck[p.workload()] = true
		}
	}
	return len(pods) > 0 && !slices.ContainsFunc(pods, func(p drainPod) bool { return !stuck[p.workload()] })
}

// slotOf is what the node says of a pod's slot, or else of its workload.
func slotOf(ctx context.Context, c *client.Client, p drainPod) (holonv1.WhySlot, error) {
	why, err := cli.AskWhy(ctx, c, client.MustResource("pods"), p.namespace, p.name)
	for _, s := range why.Slots {
		if fmt.Sprint(p.workload(), s.Index) == p.slot && len(s.Reasons) > 0 {
			return s, nil
		}
	}
	return holonv1.WhySlot{Reasons: why.Reasons}, err
}
