package compose

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/client"
	"holon/cmd/holon/compose/convert"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
	"holon/crdt/state/valid"
	"holon/node/api/holonv1"
)

// Moving a project's data takes these steps. Until the last, the old data is untouched and the old workloads can be put back.
//
//  1. The node copies the data while the containers run.
//  2. It stops them, copies what has changed, and keeps them stopped for as long as it hears from this command.
//  3. All workloads are changed at once, so that none writes to the old data while another has the new.
//  4. When they have started, the node sets the old directories aside.

// undoWait bounds putting things back, which goes on after Ctrl-C.
const undoWait = 5 * time.Minute

// A transfer is one that a node makes for this command.
type transfer struct {
	cluster *cluster
	total   int64

	mu      sync.Mutex
	request holonv1.TransferRequest
	status  holonv1.Transfer
	err     error

	stop    context.CancelFunc
	talking sync.WaitGroup
}

// beginTransfer starts one, and keeps telling the node that this command is there until end is called.
func (k *cluster) beginTransfer(ctx context.Context, moves []convert.Move) (*transfer, error) {
	t := &transfer{cluster: k, total: convert.SizeOf(moves, "").Bytes, request: holonv1.TransferRequest{Node: moves[0].Node, ID: rand.Text()}}
	first := t.request
	first.Namespace = k.Namespace
	for i := range moves {
		first.Copies = append(first.Copies, moves[i].Copy)
	}
	if err := k.Post(ctx, holonv1.TransferPath, first, &t.status); err != nil {
		return nil, err
	}
	ctx, t.stop = context.WithCancel(context.WithoutCancel(ctx))
	t.talking.Go(func() { _ = poll(ctx, func() (bool, error) { return false, t.talk(ctx) }) }) // await reports the error
	return t, nil
}

func (t *transfer) talk(ctx context.Context) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.err == nil {
		t.err = t.cluster.Post(ctx, holonv1.TransferPath, t.request, &t.status)
	}
	if t.err == nil && t.status.Phase == holonv1.TransferFailed {
		t.err = errors.New(t.status.Message)
	}
	return t.err
}

// await shows how the transfer goes until it is in a phase.
func (t *transfer) await(ctx context.Context, bar *cli.Bar, phase string) error {
	defer bar.Clear()
	return poll(ctx, func() (bool, error) {
		t.mu.Lock()
		defer t.mu.Unlock()
		switch t.status.Phase {
		case holonv1.TransferCopying:
			bar.Show("copying the data", t.status.Bytes, t.total)
		case holonv1.TransferStopping:
			bar.Show("stopping the containers", 0, 0)
		case holonv1.TransferFinishing:
			bar.Show("copying the last changes", t.status.Bytes, t.total)
		}
		return t.status.Phase == phase, t.err
	})
}

func (t *transfer) finish(moves []convert.Move) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.request.Finish = true
	for i := range moves {
		if claim := moves[i].Leaves; claim != "" && !slices.Contains(t.request.Hold, claim) {
			t.request.Hold = append(t.request.Hold, claim)
		}
	}
}

// end lets the stopped containers go. If the node does not hear it, it does so when it has missed this command for a while.
func (t *transfer) end(ctx context.Context) {
	if t == nil || t.request.End {
		return
	}
	t.stop()
	t.talking.Wait()
	t.request.End = true
	_ = t.cluster.Post(context.WithoutCancel(ctx), holonv1.TransferPath, t.request, &t.status)
}

// A mover starts a plan that moves data, or takes a project over from Docker, and can put everything back.
type mover struct {
	*starter
	docker   *docker // nil: nothing of Docker's is stopped
	transfer *transfer
	earlier  convert.Live // the project before this command
	switched bool         // containers may have written to the new data
}

// move does what starter.run does, after the data has moved. makeRoom is called just before the containers stop.
func (m *mover) move(ctx context.Context, makeRoom func() error, o *upOptions) error {
	err := m.copy(ctx, makeRoom)
	if err == nil {
		err = m.run(ctx, o)
	}
	if err == nil {
		return nil
	}
	if !errors.Is(err, term.ErrPrinted) {
		m.PrintError(client.ErrorText(err))
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoWait)
	defer cancel()
	if err := m.undo(ctx); err != nil {
		return fmt.Errorf("the project could not be put back as it was: %w; its old data is untouched, so run 'holon compose up' when that is mended", err)
	}
	return errors.New("the project is as it was, on its old data")
}

func (m *mover) copy(ctx context.Context, makeRoom func() error) (err error) {
	moves, bar := m.plan.Data.Moves, cli.NewBar(m.Err)
	if len(moves) == 0 {
		m.switched = true
		return firstOf(makeRoom, func() error { return m.showStaying(ctx) }, func() error { return m.docker.stop(ctx) })
	}
	if err := m.prepareClaims(ctx); err != nil {
		return err
	}
	if m.transfer, err = m.cluster.beginTransfer(ctx, moves); err != nil {
		return err
	}
	defer m.transfer.end(ctx)
	if err := m.transfer.await(ctx, bar, holonv1.TransferCopied); err != nil {
		return err
	}
	if err := makeRoom(); err != nil {
		return err
	}
	if err := m.docker.stop(ctx); err != nil {
		return err
	}
	m.transfer.finish(moves)
	if err := m.transfer.await(ctx, bar, holonv1.TransferDone); err != nil {
		return err
	}
	return m.change(context.WithoutCancel(ctx))
}

// prepareClaims creates the claims that get data, and makes room in the project's volume.
func (m *mover) prepareClaims(ctx context.Context) error {
	moves, volume := m.plan.Data.Moves, m.before.ProjectVolume()
	for _, o := range convert.Live(m.plan.Objects()).Claims() {
		if slices.ContainsFunc(moves, func(move convert.Move) bool { return move.To.Claim == o.GetName() }) {
			if err := m.apply(ctx, o); err != nil {
				return err
			}
		}
	}
	const worthGrowing = 64 << 20 // less fits into the room that the volume keeps free
	if volume == nil || convert.SizeOf(moves, volume.GetName()).Bytes < worthGrowing {
		return nil
	}
	_, more := convert.VolumeSize(convert.SizeOf(moves, volume.GetName()))
	size := convert.RequestOf(volume)
	if len(m.before.Contents()) == 0 && size.Value() >= more { // an earlier attempt has made it for this data
		return nil
	}
	size.Add(*resource.NewQuantity(more, resource.BinarySI))
	return m.cluster.patch(ctx, itemOf(volume).Path(), map[string]any{"spec": map[string]any{"resources": map[string]any{"requests": map[string]any{"storage": size}}}})
}

// change gives all services that exist their new workloads, without waiting for those that they depend on. They would not in a failover either.
func (m *mover) change(ctx context.Context) error {
	if err := m.transfer.talk(ctx); err != nil { // the containers must have been held all along
		return err
	}
	m.switched = true
	if err := m.showStaying(ctx); err != nil {
		return err
	}
	for i := range m.plan.Services {
		if service := &m.plan.Services[i]; len(m.before.Workloads().Of(service.Name)) > 0 {
			if err := m.launch(ctx, service); err != nil {
				return err
			}
		}
	}
	return nil
}

// undo puts back the objects that the project had, and Docker's containers.
func (m *mover) undo(ctx context.Context) error {
	m.transfer.end(ctx)
	k := m.cluster
	touched := m.applied.OfServices()
	added := slices.DeleteFunc(slices.Clone(touched), func(o *unstructured.Unstructured) bool {
		old := convert.Find(m.earlier, o)
		return old != nil && (o.GetKind() != "Job" || convert.SameRevision(old, o))
	})
	if err := m.remove(ctx, k, slices.Concat(added.Workloads(), added.Without(added.Workloads()))); err != nil {
		return err
	}
	now, err := k.list(ctx, serviceKinds)
	if err != nil {
		return err
	}
	for _, o := range slices.Backward(m.earlier.OfServices()) { // workloads last
		if convert.Find(now, o) == nil || convert.Find(touched, o) != nil {
			if err := m.verbs.Apply(ctx, k.Client, itemOf(lastApplied(o))); err != nil {
				return err
			}
		}
	}
	if m.showed {
		if _, err := k.show(ctx, m.shown); err != nil {
			return err
		}
	}
	claims := m.applied.Claims().Without(m.earlier)
	for _, claim := range claims {
		// What a container has written there waits like the data of any deleted claim. A mere copy would only take room.
		if !m.switched {
			err = cmp.Or(err, k.annotate(ctx, k.claimPath(claim.GetName()), map[string]string{valid.KeepDeleted: "0"}))
		}
	}
	return errors.Join(err, m.removePathClaims(ctx, k, claims), m.docker.start(ctx))
}

// lastApplied is an object as up has written it.
func lastApplied(live *unstructured.Unstructured) *unstructured.Unstructured {
	o := &unstructured.Unstructured{}
	if json.Unmarshal([]byte(live.GetAnnotations()[corev1.LastAppliedConfigAnnotation]), o) == nil {
		return o
	}
	o = live.DeepCopy()
	delete(o.Object, "status")
	o.Object["metadata"] = map[string]any{"name": live.GetName(), "namespace": live.GetNamespace()}
	o.SetLabels(live.GetLabels())
	o.SetAnnotations(live.GetAnnotations())
	return o
}
