package compose

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/compose/convert"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
)

// confirmMoves asks at a terminal before data leaves its place.
func (u *proposal) confirmMoves(ctx context.Context) error {
	if !u.needsConsent() {
		return nil
	}
	u.asked = true
	return cli.Question{Text: "The services stop for a moment. Move the data?"}.Ask(ctx, u.App)
}

func (u *proposal) needsConsent() bool {
	return !u.flags.yes && term.IsTerminal(u.In) && slices.ContainsFunc(u.plan.Data.Moves, func(m convert.Move) bool { return !m.Docker })
}

// recheck comes first in the turn. It plans again if the facts may be out of date, but never stretches a person's answer to another plan.
func (u *proposal) recheck(ctx context.Context) error {
	live, err := u.cluster.list(ctx, allKinds)
	if err != nil {
		return err
	}
	record, err := u.cluster.record(ctx)
	if err != nil {
		return err
	}
	outdated := fmt.Errorf("project %s has changed since this command made its plan, so nothing was changed; run it again", u.project.Name)
	switch changed := basisOf(live, record) != u.sight.basis; {
	case changed && u.asked:
		return outdated
	case !changed && !u.asked: // after a question the host's paths and Docker are looked at again, too
		return nil
	}
	again := u.request
	again.flags.build = false
	next, err := u.propose(ctx, u.cluster, u.project, again)
	if err != nil {
		return err
	}
	if next.needsConsent() && !slices.EqualFunc(next.plan.Data.Moves, u.plan.Data.Moves, func(a, b convert.Move) bool { return a.Copy == b.Copy }) {
		return outdated
	}
	*u = *next
	return nil
}

// basisOf is a text that changes with anything that a plan reads of a project's objects and of its record, which may be nil.
func basisOf(live convert.Live, record *unstructured.Unstructured) string {
	var text strings.Builder
	if record != nil {
		fmt.Fprint(&text, record.GetAnnotations())
	}
	for _, o := range live.Workloads() {
		fmt.Fprint(&text, o.GetGeneration(), " ")
	}
	for _, claim := range live.Claims() {
		fmt.Fprint(&text, cli.BindingOf(claim), claim.GetAnnotations()[convert.ContentsAnnotation], claim.GetAnnotations()[convert.ReleasedAnnotation])
	}
	return text.String() + appliedTo(live)
}

// appliedTo is a text that changes when an up or a down changes some objects.
func appliedTo(objects convert.Live) string {
	var text strings.Builder
	for _, o := range objects {
		fmt.Fprint(&text, o.GetUID(), o.GetAnnotations()[corev1.LastAppliedConfigAnnotation])
	}
	return text.String()
}
