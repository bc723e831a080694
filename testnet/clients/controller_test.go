package clients

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/go-logr/logr"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"holon/testnet/testenv"
)

const (
	namespace = "controller"
	patience  = 2 * time.Minute // until what does not come is missing
	lookAt    = 100 * time.Millisecond
	synced    = appsv1.DeploymentConditionType("example.org/Synced")
)

// sites is a controller that runs a Deployment for each ConfigMap, owned by it.
type sites struct {
	client.Client
	events events.EventRecorder
	name   string
}

func (s *sites) Reconcile(ctx context.Context, of ctrl.Request) (ctrl.Result, error) {
	var site corev1.ConfigMap
	if err := s.Get(ctx, of.NamespacedName, &site); err != nil || site.Data["replicas"] == "" {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	replicas, err := strconv.ParseInt(site.Data["replicas"], 10, 32)
	if err != nil {
		return ctrl.Result{}, err
	}
	d := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Name: site.Name, Namespace: site.Namespace}}
	done, err := controllerutil.CreateOrUpdate(ctx, s, d, func() error {
		labels, wanted := map[string]string{"site": site.Name}, int32(replicas)
		d.Spec.Replicas, d.Spec.Selector = &wanted, &metav1.LabelSelector{MatchLabels: labels}
		d.Spec.Template.Labels = labels
		d.Spec.Template.Spec.TerminationGracePeriodSeconds = new(int64)
		if d.Spec.Template.Spec.Containers == nil {
			d.Spec.Template.Spec.Containers = []corev1.Container{{Name: "c", Image: "busybox", Command: []string{"sleep", "1000"}}}
		}
		return controllerutil.SetControllerReference(&site, d, s.Scheme())
	})
	if err != nil || done == controllerutil.OperationResultNone {
		return ctrl.Result{}, err
	}
	s.events.Eventf(&site, d, corev1.EventTypeNormal, "Synced", "Sync", "%s by %s", done, s.name)
	before := d.DeepCopy()
	d.Status.Conditions = append(slices.DeleteFunc(d.Status.Conditions, func(c appsv1.DeploymentCondition) bool { return c.Type == synced }), appsv1.DeploymentCondition{Type: synced, Status: corev1.ConditionTrue, Reason: "Synced", Message: s.name})
	return ctrl.Result{}, s.Status().Patch(ctx, d, client.MergeFrom(before))
}

// manage runs the controller under a name until stop is called. One of those that run leads.
func manage(t *testing.T, name, node string) (_ client.Client, stop func()) {
	t.Helper()
	rest := configOf(t, node)
	again := true // a process has one controller of a name, but here are two
	m, err := ctrl.NewManager(rest, ctrl.Options{
		Logger: logr.Discard(), Metrics: server.Options{BindAddress: "0"}, Controller: config.Controller{SkipNameValidation: &again},
		LeaderElection: true, LeaderElectionID: "sites", LeaderElectionNamespace: namespace, LeaderElectionReleaseOnCancel: true,
	})
	check(t, err)
	check(t, ctrl.NewControllerManagedBy(m).For(&corev1.ConfigMap{}).Owns(&appsv1.Deployment{}).
		Complete(&sites{m.GetClient(), m.GetEventRecorder("sites"), name}))
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- m.Start(ctx) }()
	direct, err := client.New(rest, client.Options{})
	check(t, err)
	return direct, func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestController has a controller make, follow and lose what it owns, and another one, on
// another node, take over from it.
func TestController(t *testing.T) {
	one, stopOne := manage(t, "one", "n1")
	check(t, one.Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}}))
	site := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "shop", Namespace: namespace}, Data: map[string]string{"replicas": "1"}}
	check(t, one.Create(t.Context(), site))
	runs := func(c client.Client, replicas int32, by string) func() error {
		return func() error {
			var d appsv1.Deployment
			if err := c.Get(t.Context(), client.ObjectKeyFromObject(site), &d); err != nil {
				return err
			}
			for _, said := range d.Status.Conditions {
				if said.Type == synced && said.Message == by && d.Status.AvailableReplicas == replicas {
					return nil
				}
			}
			return fmt.Errorf("%+v", d.Status)
		}
	}
	testenv.Within(t, patience, "what the ConfigMap wants runs", runs(one, 1, "one"))
	testenv.Within(t, patience, "the controller's Event is there", func() error {
		var all eventsv1.EventList
		if err := one.List(t.Context(), &all, client.InNamespace(namespace)); err != nil {
			return err
		}
		for _, e := range all.Items {
			if e.Reason == "Synced" && e.Regarding.Name == "shop" && e.ReportingController == "sites" && e.Note == "created by one" {
				return nil
			}
		}
		return fmt.Errorf("%d others", len(all.Items))
	})

	two, stopTwo := manage(t, "two", "n2")
	defer stopTwo()
	stopOne()
	testenv.Within(t, patience, "the other node has the ConfigMap", func() error {
		if err := two.Get(t.Context(), client.ObjectKeyFromObject(site), site); err != nil {
			return err
		}
		site.Data["replicas"] = "2"
		return two.Update(t.Context(), site)
	})
	testenv.Within(t, patience, "the other one leads and scales", runs(two, 2, "two"))
	check(t, two.Delete(t.Context(), site))
	testenv.Within(t, patience, "the Deployment goes with its owner", func() error {
		err := two.Get(t.Context(), client.ObjectKeyFromObject(site), &appsv1.Deployment{})
		if apierrors.IsNotFound(err) {
			return nil
		}
		return fmt.Errorf("it is still there: %w", err)
	})
	check(t, two.Delete(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}}))
}
