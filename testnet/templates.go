package testnet

import (
	"fmt"

	"holon/testnet/check"
)

// templates draws the pods that clients ask for. Each feature of the history has its say in them.
type templates struct{ part }

// pod draws the spec of a pod; name is that of what has no other spec ever.
func (tp *templates) pod(name string) map[string]any {
	w := tp.w
	image := "web"
	// What crashes might with probes never be ready, and its update never done; and as a home
	// never be ready for as long as a handback wants.
	if tp.rng.IntN(12) == 0 && !w.probes.played && !w.pressure.played {
		image = check.Crashing
	}
	spec := map[string]any{}
	if w.policies.played {
		spec["priorityClassName"] = fmt.Sprintf("p%d", tp.rng.IntN(4))
	}
	container := map[string]any{
		"name": "app", "image": image, "command": []any{"run", fmt.Sprint(tp.rng.IntN(3))},
		"resources": map[string]any{"requests": map[string]any{"cpu": fmt.Sprintf("%dm", 50+50*tp.rng.IntN(4)), "memory": "32Mi"}},
	}
	if w.probes.played {
		w.probes.addTo(container)
	}
	if w.pressure.played && tp.rng.IntN(3) == 0 {
		spec["volumes"] = []any{map[string]any{"name": scratch, "emptyDir": map[string]any{"sizeLimit": "1Mi"}}}
	}
	if spec["containers"] = []any{container}; w.inits.played {
		w.inits.addTo(name, spec)
	}
	return spec
}

// labelled draws a template whose pods have the label app.
func (tp *templates) labelled(name string) map[string]any {
	return map[string]any{"metadata": map[string]any{"labels": map[string]any{"app": name}}, "spec": tp.pod("")}
}
