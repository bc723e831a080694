package inspect

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"sort"
	"strings"

	corev1 "k8s.io/api/core/v1"
	quantity "k8s.io/apimachinery/pkg/api/resource"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/crdt/state"
	"holon/internal/rollout"
)

func describeNode(ctx context.Context, c *client.Client, d *description, o cli.Object) error {
	var n corev1.Node
	if err := o.Into(&n); err != nil {
		return err
	}
	d.line(0, "Name:\t%s", n.Name)
	d.labels(o)
	d.line(0, "CreationTimestamp:\t%s", timeText(n.CreationTimestamp.Time))
	if len(n.Spec.Taints) == 0 {
		d.line(0, "Taints:\t<none>")
	}
	for i, t := range n.Spec.Taints {
		title := ""
		if i == 0 {
			title = "Taints:"
		}
		d.line(0, "%s\t%s", title, t.ToString())
	}
	d.line(0, "Unschedulable:\t%t", n.Spec.Unschedulable)
	var conditions [][]string
	for _, c := range n.Status.Conditions {
		conditions = append(conditions, []string{string(c.Type), string(c.Status), cmp.Or(c.Reason, "-"), c.Message})
	}
	d.conditions(conditions)
	d.line(0, "Addresses:")
	for _, a := range n.Status.Addresses {
		d.line(1, "%s:\t%s", a.Type, a.Address)
	}
	d.quantities("Capacity", n.Status.Capacity)
	d.quantities("Allocatable", n.Status.Allocatable)
	if names := state.DeviceNames(&n); len(names) > 0 {
		d.line(0, "Devices:")
		for _, name := range names {
			d.line(1, "%s", name)
		}
	}
	i := n.Status.NodeInfo
	d.line(0, "System Info:")
	for _, pair := range [][2]string{
		{"Operating System", i.OperatingSystem}, {"Architecture", i.Architecture}, {"Kernel Version", i.KernelVersion},
		{"OS Image", i.OSImage}, {"Container Runtime Version", i.ContainerRuntimeVersion}, {"Kubelet Version", i.KubeletVersion},
	} {
		if pair[1] != "" {
			d.line(1, "%s:\t%s", pair[0], pair[1])
		}
	}
	return describeNodePods(ctx, c, d, &n)
}

func (d *description) quantities(title string, set corev1.ResourceList) {
	d.line(0, "%s:", title)
	texts := map[string]string{}
	for name, q := range set {
		texts[string(name)] = q.String()
	}
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		d.line(1, "%s:\t%s", name, texts[name])
	}
}

// describeNodePods lists what runs on a node and what it has promised.
func describeNodePods(ctx context.Context, c *client.Client, d *description, n *corev1.Node) error {
	var pods corev1.PodList
	q := url.Values{"fieldSelector": {"spec.nodeName=" + n.Name}}
	if err := c.Get(ctx, client.MustResource("pods").Path("", ""), q, &pods); err != nil {
		return err
	}
	pods.Items = slices.DeleteFunc(pods.Items, func(p corev1.Pod) bool {
		return rollout.PodEnded(&p)
	})
	sort.Slice(pods.Items, func(i, j int) bool {
		a, b := pods.Items[i], pods.Items[j]
		return a.Namespace+"/"+a.Name < b.Namespace+"/"+b.Name
	})
	var cpu, memory quantity.Quantity
	d.line(0, "Non-terminated Pods:\t(%d in total)", len(pods.Items))
	var rows [][]string
	devices := map[string]int{}
	for _, p := range pods.Items {
		for _, name := range state.DeviceNeeds(&corev1.PodTemplateSpec{ObjectMeta: p.ObjectMeta, Spec: p.Spec}) {
			if !strings.HasPrefix(p.Status.Reason, "Device") { // or the node has refused it
				devices[name]++
			}
		}
		asks := state.Requests(&p.Spec)
		podCPU, podMemory := *quantity.NewMilliQuantity(asks.CPU, quantity.DecimalSI), *quantity.NewQuantity(asks.Memory, quantity.BinarySI)
		cpu.Add(podCPU)
		memory.Add(podMemory)
		rows = append(rows, []string{p.Namespace, p.Name, podCPU.String(), podMemory.String()})
	}
	d.table([]string{"Namespace", "Name", "CPU Requests", "Memory Requests"}, rows)
	d.line(0, "Allocated resources:")
	d.line(1, "Resource\tRequests")
	d.line(1, "--------\t--------")
	d.line(1, "cpu\t%s", share(cpu, n.Status.Allocatable[corev1.ResourceCPU]))
	d.line(1, "memory\t%s", share(memory, n.Status.Allocatable[corev1.ResourceMemory]))
	for _, name := range slices.Sorted(maps.Keys(devices)) {
		d.line(1, "%s\t%s", name, share(*quantity.NewQuantity(int64(devices[name]), quantity.DecimalSI), n.Status.Allocatable[corev1.ResourceName(name)]))
	}
	return nil
}

func share(used, of quantity.Quantity) string {
	if of.MilliValue() == 0 {
		return used.String()
	}
	return fmt.Sprintf("%s (%d%%)", used.String(), int64(100*used.AsApproximateFloat64()/of.AsApproximateFloat64()))
}
