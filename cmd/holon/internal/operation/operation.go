package operation

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/crdt/state/valid"
	"holon/internal/intent"
)

const (
	renewEvery = intent.Patience / 5
	// turnWait is how long a command waits for another that is still there.
	turnWait = 2 * time.Minute
	// windDownMax bounds what goes on after Ctrl-C.
	windDownMax = 5 * time.Minute
)

var configMaps = client.MustResource("configmaps")

// An Operation is a command that has the turn of an application in its client's namespace.
type Operation struct {
	// Found is the record as earlier commands have left it.
	Found intent.Record
	// Unrecorded says why the user can store no record. The command then goes on without a turn.
	Unrecorded error

	app    *client.App
	client *client.Client
	turn   intent.Turn
	// writing has room for one, so that a renewal and another change do not fail each other.
	writing chan struct{}
}

// Run calls do while it has the turn of an application. The context of do names that turn in each write, and ends if it is lost.
func Run(ctx context.Context, a *client.App, c *client.Client, name string, verb intent.Verb, do func(context.Context, *Operation) error) error {
	op := &Operation{app: a, client: c, writing: make(chan struct{}, 1), turn: intent.Turn{Namespace: c.Namespace, Record: intent.NameOf(name), Holder: rand.Text()}}
	switch err := op.awaitTurn(ctx, name, verb); {
	case apierrors.IsForbidden(err), apierrors.IsInvalid(err), apierrors.IsBadRequest(err): // by rights, a quota or admission
		a.Warn("other commands are not kept from changing " + name + " meanwhile: " + client.ErrorText(err))
		fallthrough
	case apierrors.IsNotFound(err): // there is no such namespace
		op.Unrecorded = err
		return do(ctx, op)
	case err != nil:
		return err
	}
	brokenPipes := make(chan os.Signal, 1) // a reader that has gone, as in `up | head`, must not end the process now
	signal.Notify(brokenPipes, syscall.SIGPIPE)
	defer signal.Stop(brokenPipes)
	defer op.giveBack(ctx)
	held, lose := context.WithCancelCause(intent.WithTurn(ctx, op.turn))
	defer lose(nil)
	renewing, stop := context.WithCancel(context.WithoutCancel(ctx))
	var renewer sync.WaitGroup
	defer renewer.Wait()
	defer stop()
	renewer.Go(func() { lose(op.renew(renewing)) })
	err := do(held, op)
	if errors.Is(err, context.Canceled) {
		return cmp.Or(context.Cause(held), err)
	}
	return err
}

// Regardless is the context for steps that Ctrl-C must not part.
func Regardless(ctx context.Context) (context.Context, context.CancelFunc) {
	return client.WithTimeout(context.WithoutCancel(ctx), windDownMax)
}

func (op *Operation) path() string { return configMaps.Path(op.turn.Namespace, op.turn.Record) }

// read returns no ConfigMap if there is none, and an empty record for one that cannot be read.
func (op *Operation) read(ctx context.Context) (*corev1.ConfigMap, *intent.Record, error) {
	stored, err := typed.Find[corev1.ConfigMap](ctx, op.client, op.path())
	if stored == nil {
		return nil, &intent.Record{}, err
	}
	return stored, cmp.Or(intent.Parse(stored.Name, stored.Data[intent.Key]), &intent.Record{}), nil
}

// write succeeds only if the record is still as it was read.
func (op *Operation) write(ctx context.Context, stored *corev1.ConfigMap, r *intent.Record) error {
	next := corev1.ConfigMap{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"}, ObjectMeta: metav1.ObjectMeta{Name: op.turn.Record},
		Data: map[string]string{intent.Key: r.String()},
	}
	if stored == nil {
		return typed.Create(ctx, op.client, configMaps.Path(op.turn.Namespace, ""), next)
	}
	if r.Holder.ID == "" && len(r.Unfinished) == 0 {
		if err := typed.DeleteUnchanged(ctx, op.client, op.path(), stored); !apierrors.IsForbidden(err) {
			return err
		}
	}
	next.ResourceVersion, next.Annotations = stored.ResourceVersion, stored.Annotations
	return typed.Patch(ctx, op.client, op.path(), next)
}

func (op *Operation) awaitTurn(ctx context.Context, name string, verb intent.Verb) error {
	machine, _ := os.Hostname() // only for a message
	var last intent.Holder
	began, heard := time.Now(), time.Now()
	return typed.Await(ctx, func() (bool, error) {
		stored, r, err := op.read(ctx)
		if err != nil {
			return false, err
		}
		other := fmt.Sprintf("%q on %s", r.Holder.Verb, r.Holder.Machine)
		if r.Attended() && r.Holder.ID != last.ID {
			term.Fprintf(op.app.Err, "waiting for another command that changes %s: %s\n", name, other)
		}
		if r.Holder != last {
			last, heard = r.Holder, time.Now()
		}
		if time.Since(began) > turnWait {
			return false, fmt.Errorf("another command is still changing %s: %s; end it, or try again later", name, other)
		}
		if r.Attended() && time.Since(heard) < intent.Patience {
			return false, nil
		}
		if err := r.Admits(op.turn.Namespace, verb); err != nil {
			return false, err
		}
		r.App, r.Holder = name, intent.Holder{ID: op.turn.Holder, Verb: verb, Machine: machine}
		op.Found = *r
		err = op.write(ctx, stored, r)
		if apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) || stored != nil && apierrors.IsNotFound(err) { // another was quicker
			return false, nil
		}
		return true, err
	})
}

// renew goes on through other errors. If they last, the turn is lost, and the nodes see to it that this does no harm.
func (op *Operation) renew(ctx context.Context) error {
	for typed.Pause(ctx, renewEvery) == nil {
		if err := op.Note(ctx, func(r *intent.Record) { r.Holder.Renewed++ }); errors.Is(err, intent.ErrOvertaken) {
			return err
		}
	}
	return nil
}

// giveBack may fail: the next command then waits for intent.Patience.
func (op *Operation) giveBack(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), intent.Patience)
	defer cancel()
	_ = op.Note(ctx, func(r *intent.Record) { r.Holder = intent.Holder{} })
}

// Note changes the record, provided that this command still has the turn.
func (op *Operation) Note(ctx context.Context, change func(*intent.Record)) error {
	return op.update(ctx, func(_ *corev1.ConfigMap, r *intent.Record) bool {
		before := r.String()
		change(r)
		return r.String() != before
	})
}

// NeedMajority hands the record to the voters, so that only one side of a split can change it from now on.
func (op *Operation) NeedMajority(ctx context.Context) error {
	return op.update(ctx, func(stored *corev1.ConfigMap, _ *intent.Record) bool {
		metav1.SetMetaDataAnnotation(&stored.ObjectMeta, valid.LeaseAnnotation, valid.LeaseMajority)
		return true
	})
}

func (op *Operation) update(ctx context.Context, change func(*corev1.ConfigMap, *intent.Record) (changed bool)) error {
	if op.Unrecorded != nil {
		return nil
	}
	select {
	case op.writing <- struct{}{}:
		defer func() { <-op.writing }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return typed.AgainOnConflict(ctx, func() error {
		stored, r, err := op.read(ctx)
		if err != nil || r.Holder.ID != op.turn.Holder {
			return cmp.Or(err, intent.ErrOvertaken)
		}
		r.Holder.Silent = false
		if !change(stored, r) {
			return nil
		}
		return op.write(ctx, stored, r)
	})
}

// Intend stores what this command is about to do. From then on, it is a problem if the command ends before Finish.
func (op *Operation) Intend(ctx context.Context, i intent.Intent) error {
	return op.Note(ctx, func(r *intent.Record) { r.Intend(i) })
}

// Finish says that the last write is made, for some services or for all.
func (op *Operation) Finish(ctx context.Context, verb intent.Verb, services []string) error {
	return op.Note(ctx, func(r *intent.Record) { r.Finish(verb, services) })
}

// Intending calls do between Intend and Finish.
func (op *Operation) Intending(ctx context.Context, i intent.Intent, do func() error) error {
	if err := op.Intend(ctx, i); err != nil {
		return err
	}
	if err := do(); err != nil {
		return err
	}
	return op.Finish(ctx, i.Verb, i.Services)
}
