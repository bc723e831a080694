package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/internal/rollout"
	"holon/node/api/holonv1"
)

// fillPollInterval is the pace at which a restore looks at its volumes.
const fillPollInterval = 300 * time.Millisecond

const (
	// podlessFor is how long a claim may be without a pod before nobody is taken to want it, and stuckFor how
	// long its pod may be without a node.
	podlessFor = 5 * time.Second
	stuckFor   = 30 * time.Second
	// retriedWithin is how soon a node repeats an order that has failed, with some to spare.
	retriedWithin = 40 * time.Second
)

// filling is a claim that the nodes fill from a backup.
type filling struct {
	namespace, name string
	from            *holonv1.RestorePoint
	inPlace         bool
	earlier         bool // an earlier command began it, if anything did

	doing string
	since time.Time // that it is doing that
	tried bool      // it was seen being filled, so a failure is not that of an earlier attempt
}

// What a filling is doing, besides the reasons of a container.
const (
	noPod  = "no pod"
	noNode = "no node"
)

// awaitVolumes follows the claims until each is filled, has failed, or has no pod that needs it.
func (a *app) awaitVolumes(ctx context.Context, c *client.Client, open []filling, o recoverOptions) error {
	if !o.wait {
		term.Fprintf(a.Out, "the nodes fill the volumes now; 'holon get pods' shows Restoring until then\n")
		return nil
	}
	ctx, cancel := client.WithTimeout(ctx, o.timeout)
	defer cancel()
	bar := cli.NewBar(a.Err)
	defer bar.Clear()
	var failed error
	for len(open) > 0 {
		var found corev1.PersistentVolumeClaimList
		var pods corev1.PodList
		namespace := open[0].namespace
		if slices.ContainsFunc(open, func(f filling) bool { return f.namespace != namespace }) {
			namespace = ""
		}
		if err := errors.Join(c.Get(ctx, claims.Path(namespace, ""), nil, &found), c.Get(ctx, client.MustResource("pods").Path(namespace, ""), nil, &pods)); err != nil {
			return fmt.Errorf("the nodes go on filling the volumes, see 'holon get pods': %w", client.TimeoutCause(ctx, err))
		}
		var still []filling
		var progress []string
		for _, f := range open {
			switch text, over, err := f.look(found.Items, pods.Items, time.Now()); {
			case err != nil:
				bar.Clear()
				a.PrintError(fmt.Sprintf("%s/%s: %v", f.namespace, f.name, err))
				failed = term.ErrPrinted
			case !over:
				still, progress = append(still, f), append(progress, text)
			case text != "":
				bar.Clear()
				term.Fprintf(a.Out, "%s/%s %s\n", f.namespace, f.name, text)
			}
		}
		if open = still; len(open) > 0 {
			showFilling(bar, open, progress)
			_ = typed.Pause(ctx, fillPollInterval) // the next request says why
		}
	}
	return failed
}

// showFilling adds up what the pods say about their volumes.
func showFilling(bar *cli.Bar, open []filling, messages []string) {
	var done, total int64
	for i, f := range open {
		total += f.from.Bytes
		done += f.from.Bytes * int64(state.RestoredPercent(messages[i])) / 100
	}
	bar.Show("filling "+term.Plural(len(open), "volume"), done, total)
}

// look says how far a claim is. Until it is over, text is what its pod says.
func (f *filling) look(claims []corev1.PersistentVolumeClaim, pods []corev1.Pod, now time.Time) (text string, over bool, err error) {
	i := slices.IndexFunc(claims, func(c corev1.PersistentVolumeClaim) bool { return c.Namespace == f.namespace && c.Name == f.name })
	if i < 0 {
		return "", true, errors.New("the claim was deleted meanwhile")
	}
	claim := &claims[i]
	switch asked := claim.Annotations[state.RestoreFrom]; {
	case asked == "" && f.earlier && f.doing == "":
		return "", true, nil
	case asked == "" && claim.Spec.VolumeName != "" && (!f.inPlace || state.RestoredVolume(claim.Spec.VolumeName, f.from.Ref)):
		return "is restored, on " + state.DataNode(claim.Annotations), true, nil
	case asked == "" || asked != f.from.Ref && !f.earlier:
		return "", true, fmt.Errorf("somebody else has changed its data meanwhile; see 'holon events -n %s'", f.namespace)
	}
	doing, message := f.podOf(pods)
	if doing != f.doing {
		f.doing, f.since = doing, now
	}
	f.tried = f.tried || doing == state.Restoring || !f.earlier && !f.inPlace
	switch waited := now.Sub(f.since); {
	case doing == state.RestoreFailed && (f.tried || waited > retriedWithin):
		return "", true, fmt.Errorf("%s; its pods wait, and the node tries again", strings.TrimSuffix(message, "."))
	case doing == noNode && waited > stuckFor:
		return "", true, fmt.Errorf("it is filled when a node takes its pod, and none does: %s", message)
	case doing == noPod && waited > podlessFor:
		return "is filled when a pod first uses it", true, nil
	}
	return message, false, nil
}

// podOf finds what the pod of the claim is doing that has come furthest.
func (f *filling) podOf(pods []corev1.Pod) (doing, message string) {
	doing = noPod
	for _, pod := range pods {
		uses := slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool {
			return v.PersistentVolumeClaim != nil && v.PersistentVolumeClaim.ClaimName == f.name
		})
		if !uses || pod.Namespace != f.namespace || rollout.PodEnded(&pod) {
			continue
		}
		for _, s := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
			if w := s.State.Waiting; w != nil && (w.Reason == state.Restoring || w.Reason == state.RestoreFailed) {
				return w.Reason, w.Message
			}
		}
		if pod.Spec.NodeName != "" {
			doing, message = "starting", ""
		} else if doing == noPod {
			doing = noNode
			for _, c := range pod.Status.Conditions {
				if c.Type == corev1.PodScheduled {
					message = c.Message
				}
			}
		}
	}
	return doing, message
}
