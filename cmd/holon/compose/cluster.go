package compose

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/url"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/cmd/holon/client"
	"holon/cmd/holon/compose/convert"
	"holon/cmd/holon/term"
	"holon/node/api"
)

const (
	pollInterval = 300 * time.Millisecond
	defaultWait  = 15 * time.Minute // enough to pull large images over a slow line
)

// The kinds that a project consists of.
var (
	workloadKinds = []string{"deployments", "daemonsets", "jobs"}
	serviceKinds  = slices.Concat(workloadKinds, []string{"services", "secrets", "configmaps"})
	claimKinds    = []string{"persistentvolumeclaims"}
	allKinds      = slices.Concat(serviceKinds, claimKinds)
)

// cluster is a connection to the namespace of one project.
type cluster struct {
	*client.Client
	project string
}

func (c *commands) connect(project string) (*cluster, error) {
	connection, err := c.Connect()
	if err != nil {
		return nil, err
	}
	connection.Namespace = c.namespace(project)
	return &cluster{connection, project}, nil
}

// open connects to the project that the flags or the files name.
func (c *commands) open(ctx context.Context) (*cluster, error) {
	name, err := c.projectName(ctx)
	if err != nil {
		return nil, err
	}
	return c.connect(name)
}

// list returns the project's objects of some kinds.
func (k *cluster) list(ctx context.Context, kinds []string) (convert.Live, error) {
	return k.listWhere(ctx, kinds, "=")
}

// listOthers returns what else the namespace has.
func (k *cluster) listOthers(ctx context.Context) (convert.Live, error) {
	return k.listWhere(ctx, allKinds, "!=")
}

func (k *cluster) listWhere(ctx context.Context, kinds []string, operator string) (live convert.Live, err error) {
	for _, kind := range kinds {
		data, err := k.Do(ctx, client.Request{Path: client.MustResource(kind).Path(k.Namespace, ""), Query: k.selector(operator)})
		if err != nil {
			return nil, err
		}
		objects, err := k.DecodeObjects(data)
		if err != nil {
			return nil, err
		}
		live = append(live, objects...)
	}
	return live, nil
}

func (k *cluster) selector(operator string) url.Values {
	return url.Values{"labelSelector": {convert.ProjectLabel + operator + convert.LabelValue(k.project)}}
}

// pods returns those of some services, or of all.
func (k *cluster) pods(ctx context.Context, services ...string) ([]corev1.Pod, error) {
	var list corev1.PodList
	err := k.Get(ctx, client.MustResource("pods").Path(k.Namespace, ""), k.selector("="), &list)
	return slices.DeleteFunc(list.Items, func(pod corev1.Pod) bool {
		return len(services) > 0 && !slices.ContainsFunc(services, func(s string) bool { return convert.LabelValue(s) == serviceOf(&pod) })
	}), err
}

func serviceOf(o interface{ GetLabels() map[string]string }) string {
	return o.GetLabels()[convert.ServiceLabel]
}

// checkServices fails for a service that is not in the cluster.
func (k *cluster) checkServices(ctx context.Context, services []string) error {
	workloads, err := k.list(ctx, workloadKinds)
	if err != nil {
		return err
	}
	known := servicesOf(workloads)
	for _, name := range services {
		if !slices.Contains(known, convert.LabelValue(name)) {
			return fmt.Errorf("project %s runs no service %q%s", k.project, name, term.Suggest(name, known))
		}
	}
	return nil
}

func servicesOf(objects convert.Live) (names []string) {
	for _, o := range objects {
		names = append(names, serviceOf(o))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// options reads what a conversion needs of the cluster. The project's node is the named one, the one it had, or the one that is asked.
func (k *cluster) options(ctx context.Context, p *project, nodeName string) (convert.Options, error) {
	live, err := k.list(ctx, slices.Concat(workloadKinds, claimKinds))
	if err != nil {
		return convert.Options{}, err
	}
	status := api.ClusterStatus{Node: cmp.Or(nodeName, live.Node())}
	if status.Node == "" {
		if err := k.Get(ctx, client.StatusPath, nil, &status); err != nil {
			return convert.Options{}, err
		}
	}
	node, err := k.node(ctx, status.Node)
	return convert.Options{Node: node, Built: live.Built(p.Project)}, err
}

func (k *cluster) node(ctx context.Context, name string) (convert.Node, error) {
	var object corev1.Node
	node := convert.Node{Name: name}
	switch err := k.Get(ctx, client.MustResource("nodes").Path("", name), nil, &object); {
	case apierrors.IsNotFound(err):
		return node, fmt.Errorf("the project's node %s is not in the cluster; choose one of 'holon get nodes' with --node", name)
	case err != nil:
		return node, err
	}
	for _, address := range object.Status.Addresses {
		if address.Type == corev1.NodeInternalIP {
			node.Address = address.Address
		}
	}
	own, err := net.InterfaceAddrs()
	ip := net.ParseIP(node.Address)
	node.Remote = !ip.IsLoopback() && !slices.ContainsFunc(own, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(ip)
	})
	return node, err
}

// poll calls look until it is done or fails, or ctx ends.
func poll(ctx context.Context, look func() (done bool, err error)) error {
	for {
		if done, err := look(); done || err != nil {
			return client.TimeoutCause(ctx, err)
		}
		select {
		case <-time.After(pollInterval):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}
