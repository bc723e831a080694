package ingresses

import (
	"slices"
	"testing"

	"holon/node/core"
	"holon/node/ingress"
)

func TestAServiceMayComeAfterItsIngress(t *testing.T) {
	late, lost, refused := ingress.Problem{Name: "late", Reason: ingress.NoBackend}, ingress.Problem{Name: "lost", Reason: ingress.NoBackend},
		ingress.Problem{Name: "refused", Reason: ingress.Refused}
	var c complaints
	var now core.Instant
	for _, step := range []struct{ problems, want []ingress.Problem }{
		{[]ingress.Problem{late, lost, refused}, []ingress.Problem{refused}},
		{[]ingress.Problem{lost, refused}, []ingress.Problem{lost}},
		{[]ingress.Problem{lost, refused}, nil},
	} {
		c.learn(step.problems, now)
		said, again := c.due(now)
		if now += again; !slices.Equal(said, step.want) {
			t.Errorf("it says %v, want %v", said, step.want)
		}
	}
}
