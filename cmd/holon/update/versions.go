package update

import (
	"cmp"
	"context"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
)

const (
	nodesPath = "/api/v1/nodes"
	unknown   = "<unknown>"
)

func versionOf(n *corev1.Node) string {
	return cmp.Or(strings.TrimPrefix(n.Status.NodeInfo.KubeletVersion, "holon-"), unknown)
}

func printVersions(ctx context.Context, a *client.App) error {
	c, err := a.Connect()
	if err != nil {
		return err
	}
	var nodes corev1.NodeList
	if err := c.Get(ctx, nodesPath, nil, &nodes); err != nil {
		return err
	}
	var status holonv1.ClusterStatus
	if err := c.Get(ctx, client.StatusPath, nil, &status); err != nil {
		return err
	}
	updating, err := (&updater{node: c}).holder(ctx)
	if err != nil {
		return err
	}
	levels := map[string]string{}
	for _, m := range status.Members {
		if m.Level > 0 {
			levels[m.Name] = strconv.Itoa(m.Level)
		}
	}
	var rows [][]string
	for _, n := range nodes.Items {
		state := "NotReady"
		if client.NodeReady(&n) {
			state = "Ready"
		}
		if n.Name == updating {
			state += ",Updating"
		}
		rows = append(rows, []string{n.Name, state, versionOf(&n), cmp.Or(levels[n.Name], unknown)})
	}
	term.PrintTable(a.Out, []string{"NAME", "STATUS", "VERSION", "LEVEL"}, rows)
	return nil
}
