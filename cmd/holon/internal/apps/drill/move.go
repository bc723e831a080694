package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/apps"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/internal/volume"
	"holon/cmd/holon/term"
	"holon/crdt/state/valid"
	"holon/node/api/holonv1"
)

const (
	// steadyFor is how long the application must be well to count as back.
	steadyFor = 3 * time.Second
	// refusedFor is how long an eviction may be refused for now, as it is while a workload is being planned.
	refusedFor = 10 * time.Second
	// silentFor is how long a wait goes on before the command says what it is waiting for.
	silentFor = 20 * time.Second
)

var pods, claims = client.MustResource("pods"), client.MustResource("persistentvolumeclaims")

// moved is the result of a planned move.
type moved struct {
	Namespace string    `json:"namespace"`
	Name      string    `json:"name"`
	Links     []string  `json:"links,omitempty"` // that were asked; without any, the readiness of the pods counts
	Notes     []string  `json:"notes,omitempty"`
	Machines  []machine `json:"machines"`
	CameBack  bool      `json:"cameBack"` // after each of them
}

// machine has only its name after a dry run.
type machine struct {
	Node  string   `json:"node"`
	Moved []string `json:"moved,omitempty"` // claims and pods
	Stays []string `json:"stays,omitempty"`
	// DownSeconds is the longest for which one of the links did not answer.
	DownSeconds *float64 `json:"downSeconds,omitempty"`
	Error       string   `json:"error,omitempty"`
}

// mover is one planned move.
type mover struct {
	*command
	app    *holonv1.App
	before map[holonv1.AppWorkload]int // ready pods
	asks   []func(context.Context) error
	meters []*meter // one for each
	result moved
}

func (d *command) proveMove(ctx context.Context, app *holonv1.App) error {
	if app.Stopped {
		return fmt.Errorf("%s is stopped, so there is nothing to move", app.Name)
	} else if app.Survives.Answer == holonv1.No || app.Answers.Answer == holonv1.No {
		apps.PrintVerdict(d.Err, *app)
		return errors.New("nothing was moved: a drill is for an application that answers, and should survive")
	}
	m := &mover{command: d, app: app, result: moved{Namespace: app.Namespace, Name: app.Name}}
	l, err := m.plan(ctx)
	if err != nil {
		return fmt.Errorf("nothing was moved: %w", err)
	}
	m.describe(l)
	if d.dryRun {
		return d.print(m.result)
	}
	if err := d.confirm(ctx); err != nil {
		return err
	}
	err = m.perform(ctx)
	if m.result.CameBack = err == nil; err == nil {
		term.PrintWrapped(d.words(), "", app.Name+" came back each time.")
	}
	return cmp.Or(d.print(m.result), err)
}

func (m *mover) listPods(ctx context.Context) (*layout, error) {
	var list corev1.PodList
	err := m.client.Get(ctx, pods.Path(m.app.Namespace, ""), nil, &list)
	return &layout{app: m.app, pods: list.Items}, err
}

func (m *mover) look(ctx context.Context) (*layout, error) {
	var list corev1.PersistentVolumeClaimList
	l, err := m.listPods(ctx)
	if err = cmp.Or(err, m.client.Get(ctx, claims.Path(m.app.Namespace, ""), nil, &list)); err != nil {
		return nil, err
	}
	l.claims = list.Items
	for _, name := range m.app.Claims {
		why, err := cli.AskWhy(ctx, m.client, claims, m.app.Namespace, name)
		if err != nil {
			return nil, err
		}
		l.volumes = append(l.volumes, why.Volumes...)
	}
	return l, nil
}

// plan tries each step that can be known now as a dry run, which also checks the user's rights.
func (m *mover) plan(ctx context.Context) (*layout, error) {
	l, err := m.look(ctx)
	if err != nil {
		return nil, err
	} else if why := l.unsafe(); why != "" {
		return nil, errors.New(why + "; see 'holon volume ls'")
	}
	moves := 0
	for _, node := range l.machines() {
		steps, stays, err := l.stepsOff(node)
		if err != nil {
			return nil, err
		}
		for _, s := range steps {
			if _, err := m.take(ctx, s, true); err != nil {
				return nil, err
			}
		}
		moves += len(steps)
		m.result.Machines, m.result.Notes = append(m.result.Machines, machine{Node: node}), append(m.result.Notes, stays...)
	}
	if moves == 0 {
		return nil, errors.New(strings.Join(append([]string{"it has no pod that can move"}, m.result.Notes...), "; "))
	}
	m.before = l.ready()
	return l, m.chooseLinks(ctx, l)
}

// chooseLinks takes those that answer here and now.
func (m *mover) chooseLinks(ctx context.Context, l *layout) error {
	var ingresses networkingv1.IngressList
	if err := m.client.Get(ctx, client.MustResource("ingresses").Path(m.app.Namespace, ""), nil, &ingresses); err != nil {
		return err
	}
	for _, shown := range m.app.Links {
		link, err := linkOf(shown, l.own(), ingresses.Items)
		if err == nil {
			err = link.ask(ctx)
		}
		if err != nil {
			m.result.Notes = append(m.result.Notes, fmt.Sprintf("%s is not asked from here: %v", shown.URL, err))
			continue
		}
		m.result.Links, m.asks, m.meters = append(m.result.Links, shown.URL), append(m.asks, link.ask), append(m.meters, &meter{name: shown.URL})
	}
	if len(m.asks) == 0 {
		m.asks, m.meters = append(m.asks, m.askPods), append(m.meters, &meter{name: "its pods"})
	}
	return ctx.Err()
}

func (m *mover) askPods(ctx context.Context) error {
	l, err := m.listPods(ctx)
	if why, down := l.short(m.before); err == nil && down {
		return errors.New(why)
	}
	return err
}

func (m *mover) describe(l *layout) {
	var nodes []string
	for _, machine := range m.result.Machines {
		nodes = append(nodes, machine.Node)
	}
	asked := "It has no link to ask, so the time counts in which a workload has no ready pod."
	if len(m.result.Links) > 0 {
		asked = "Meanwhile it asks " + strings.Join(m.result.Links, ", ") + " five times a second."
	}
	w := m.words()
	term.PrintWrapped(w, "", fmt.Sprintf("This moves %s off %s. Its pods restart each time, and stay where they end up. %s", m.app.Name, strings.Join(nodes, ", then off "), asked))
	var delay time.Duration
	for _, v := range l.volumes {
		delay = max(delay, time.Duration(v.DelaySeconds*float64(time.Second)))
	}
	adds := "a few seconds until the other machines take over"
	if delay > 0 {
		adds = fmt.Sprintf("at least %v until a copy of its data takes over, the programs' recovery from a crash", delay)
	}
	term.PrintWrapped(w, "", "These are planned moves. A power cut adds "+adds+", and the move of any floating address that the machine had.")
	if m.app.Survives.Answer == holonv1.Unknown {
		m.result.Notes = append(m.result.Notes, "whether it survives is not known; see 'holon apps "+m.app.Name+"'")
	}
	for _, text := range m.result.Notes {
		term.PrintWrapped(w, "- ", text)
	}
}

func (m *mover) perform(ctx context.Context) error {
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	for i, meter := range m.meters {
		asking.Go(func() { meter.run(ctx, m.asks[i]) })
	}
	for i := range m.result.Machines {
		machine := &m.result.Machines[i]
		var earlier []time.Duration
		for _, meter := range m.meters {
			total, _ := meter.read()
			earlier = append(earlier, total)
		}
		err := m.leave(ctx, machine)
		var down time.Duration
		for i, meter := range m.meters {
			total, _ := meter.read()
			down = max(down, total-earlier[i])
		}
		machine.DownSeconds = new(down.Round(100 * time.Millisecond).Seconds())
		switch w := m.words(); {
		case err != nil:
			machine.Error = err.Error()
			return fmt.Errorf("the drill ends at %s: %w; see 'holon apps %s'", machine.Node, err, m.app.Name)
		case len(machine.Moved) == 0:
			term.Fprintf(w, "%s: nothing to move\n", machine.Node)
		case down == 0:
			term.Fprintf(w, "%s: it answered throughout\n", machine.Node)
		default:
			term.Fprintf(w, "%s: it did not answer for %.1f s\n", machine.Node, *machine.DownSeconds)
		}
	}
	return nil
}

// leave takes one step at a time, and each only when the application is well.
func (m *mover) leave(ctx context.Context, machine *machine) error {
	l, err := m.settle(ctx, nil, 0)
	if err != nil {
		return err
	}
	steps, stays, err := l.stepsOff(machine.Node)
	machine.Stays = stays
	for _, s := range steps {
		leaving := []*corev1.Pod{s.pod}
		if s.claim != "" {
			_, leaving = l.together(s.claim)
		}
		what, err := m.take(ctx, s, false)
		if err != nil {
			return err
		}
		machine.Moved = append(machine.Moved, what)
		if _, err := m.settle(ctx, leaving, steadyFor); err != nil {
			return err
		}
	}
	return err
}

// take begins a step. Once it has, the cluster finishes it without this command.
func (m *mover) take(ctx context.Context, s step, dryRun bool) (what string, err error) {
	if what = "pod/" + valid.Deref(s.pod).Name; s.claim != "" {
		what = "pvc/" + s.claim
	}
	if !dryRun {
		term.Fprintf(m.Err, "moving %s\n", what)
	}
	if s.claim != "" {
		_, err = volume.Move(ctx, m.App, m.client, m.app.Namespace+"/"+s.claim, dryRun)
	} else {
		err = m.evict(ctx, s.pod, dryRun)
	}
	if err != nil {
		return what, fmt.Errorf("%s cannot move: %w", what, err)
	}
	return what, nil
}

func (m *mover) evict(ctx context.Context, pod *corev1.Pod, dryRun bool) error {
	began, eviction := time.Now(), typed.Fields{"apiVersion": "policy/v1", "kind": "Eviction"}
	return typed.Await(ctx, func() (bool, error) {
		err := typed.Create(ctx, m.client, pods.Path(pod.Namespace, pod.Name)+"/eviction", eviction, typed.DryRun(dryRun))
		if apierrors.IsTooManyRequests(err) && time.Since(began) <= refusedFor {
			return false, nil
		}
		return true, err
	})
}

// settle waits until some pods have left, and the application has been well for a while with all its copies in step.
func (m *mover) settle(ctx context.Context, leaving []*corev1.Pod, steady time.Duration) (*layout, error) {
	for began, unwell, told := time.Now(), time.Now(), time.Now(); ; {
		l, err := m.look(ctx)
		why := ""
		if err != nil {
			why = "cannot tell how it is: " + client.ErrorText(err)
		} else {
			short, _ := l.short(m.before)
			why = cmp.Or(short, m.silent(), l.remains(leaving), l.unsafe())
		}
		switch {
		case why == "" && time.Since(unwell) >= steady:
			return l, nil
		case why != "" && time.Since(began) > m.timeout:
			return nil, fmt.Errorf("%s did not come back within %v: %s", m.app.Name, m.timeout, why)
		case why != "":
			if unwell = time.Now(); unwell.Sub(told) > silentFor {
				told = unwell
				term.Fprintf(m.Err, "still waiting: %s\n", why)
			}
		}
		if err := typed.Pause(ctx, 2*askEvery); err != nil {
			return nil, err
		}
	}
}

func (m *mover) silent() string {
	for _, meter := range m.meters {
		if _, err := meter.read(); err != nil {
			return fmt.Sprintf("%s: %v", meter.name, err)
		}
	}
	return ""
}
