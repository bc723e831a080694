package compose

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/client"
	"holon/cmd/holon/compose/convert"
	"holon/cmd/holon/internal/operation"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/crdt/state/defaults"
	"holon/internal/intent"
)

const defaultWait = 15 * time.Minute // enough to pull large images over a slow line

const policyKind = "networkpolicies"

// The kinds that a project consists of.
var (
	workloadKinds = []string{"deployments", "daemonsets", "jobs"}
	serviceKinds  = slices.Concat(workloadKinds, []string{"services", "secrets", "configmaps", "ingresses", policyKind})
	balancerKinds = []string{"services"}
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

// openWith is open for a command about some services, and fails unless the cluster has them.
func (c *commands) openWith(ctx context.Context, services []string) (*cluster, error) {
	k, err := c.open(ctx)
	if err != nil {
		return nil, err
	}
	return k, k.checkServices(ctx, services)
}

// list returns the project's objects of some kinds.
func (k *cluster) list(ctx context.Context, kinds []string) (convert.Live, error) {
	return k.listIn(ctx, k.Namespace, kinds, k.selector("="))
}

// listIn returns objects of a namespace, or of all if that is empty.
func (k *cluster) listIn(ctx context.Context, namespace string, kinds []string, query url.Values) (live convert.Live, err error) {
	for _, kind := range kinds {
		data, err := k.Do(ctx, client.Request{Path: client.MustResource(kind).Path(namespace, ""), Query: query})
		if (kind == policyKind || kind == "ingresses") && (apierrors.IsNotFound(err) || apierrors.IsForbidden(err)) { // most projects need none
			continue
		}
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

// listOfAllProjects returns the objects of some kinds that any project has.
func (k *cluster) listOfAllProjects(ctx context.Context, kinds []string) (convert.Live, error) {
	return k.listIn(ctx, "", kinds, url.Values{"labelSelector": {convert.ProjectLabel}})
}

// mark gives a claim an annotation that apply leaves alone.
func (k *cluster) mark(ctx context.Context, namespace, claim, annotation string) error {
	return typed.Annotate(ctx, k.Client, client.MustResource(claimKinds[0]).Path(namespace, claim), map[string]string{annotation: "true"})
}

func (k *cluster) claimPath(name string) string {
	return client.MustResource(claimKinds[0]).Path(k.Namespace, name)
}

// annotate changes annotations of an object that was read, and of no namesake. An empty value removes one.
func (k *cluster) annotate(ctx context.Context, o *unstructured.Unstructured, annotations map[string]string) error {
	return typed.Patch(ctx, k.Client, itemOf(o).Path(), typed.Fields{"metadata": typed.Fields{"uid": o.GetUID(), "annotations": typed.Nullable(annotations)}})
}

// record returns the ConfigMap that says which defaults the project has; nil if there is none.
func (k *cluster) record(ctx context.Context) (*unstructured.Unstructured, error) {
	path := client.MustResource("configmaps").Path(k.Namespace, defaults.ProjectRecord(convert.LabelValue(k.project)))
	return typed.Find[unstructured.Unstructured](ctx, k.Client, path)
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

// container is that of one service in one pod.
type container struct {
	pod     *corev1.Pod
	service string
}

// containers returns those of some services, or of all.
func (k *cluster) containers(ctx context.Context, services []string) (all []container, err error) {
	pods, err := k.pods(ctx)
	for i := range pods {
		for _, service := range convert.ServicesIn(&pods[i].ObjectMeta) {
			if len(services) == 0 || slices.ContainsFunc(services, func(s string) bool { return convert.LabelValue(s) == service }) {
				all = append(all, container{&pods[i], service})
			}
		}
	}
	return all, err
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
	known := workloads.Services()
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

// operate calls do while this command has the project's turn.
func (c *commands) operate(ctx context.Context, k *cluster, verb intent.Verb, do func(context.Context, *operation.Operation) error) error {
	return operation.Run(ctx, c.App, k.Client, convert.LabelValue(k.project), verb, do)
}
