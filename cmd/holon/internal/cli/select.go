package cli

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
)

// Selection says which objects a changing command works on: named ones, those
// of a label selector, or all.
type Selection struct {
	Selector      string
	All           bool
	AllNamespaces bool
}

// AddFlags adds -l, --all and -A.
func (s *Selection) AddFlags(c *cobra.Command) {
	f := c.Flags()
	f.StringVarP(&s.Selector, "selector", "l", "", "select objects by label instead of name: app=web")
	f.BoolVar(&s.All, "all", false, "all objects of the kind")
	f.BoolVarP(&s.AllNamespaces, "all-namespaces", "A", false, "with -l or --all: in every namespace")
}

// Pick reads the objects. missing holds the error for each name that is not there.
func (s *Selection) Pick(ctx context.Context, c *client.Client, args []string) (found []client.Item, missing []error, err error) {
	targets, err := c.FindTargets(ctx, args)
	if err != nil {
		return nil, nil, err
	}
	q := url.Values{}
	if s.Selector != "" {
		q.Set("labelSelector", s.Selector)
	}
	for _, t := range targets {
		if err := s.Check(t); err != nil {
			return nil, nil, err
		}
		if s.AllNamespaces {
			c.Namespace = ""
		}
		answers, absent, err := Fetch(ctx, c, t, q, client.AcceptJSON)
		if err != nil {
			return nil, nil, err
		}
		missing = append(missing, absent...)
		for _, data := range answers {
			objects, err := c.DecodeObjects(data)
			if err != nil {
				return nil, nil, err
			}
			for _, o := range objects {
				found = append(found, client.Item{Resource: t.Resource, Object: o})
			}
		}
	}
	return found, missing, nil
}

// Check refuses flags that contradict each other or the target.
func (s *Selection) Check(t client.Target) error {
	wide := s.Selector != "" || s.All
	switch {
	case len(t.Names) == 0 && !wide:
		return term.Usagef("specify which %s: a name, -l SELECTOR or --all", t.Plural)
	case len(t.Names) > 0 && wide:
		return term.Usagef("names cannot be used with -l or --all")
	case s.Selector != "" && s.All:
		return term.Usagef("-l and --all cannot be used together")
	case s.AllNamespaces && !wide:
		return term.Usagef("-A needs -l or --all")
	}
	return nil
}

// Fetch reads what a target names: each object, or the whole list. Objects
// that are missing are reported through the error after the others were read.
func Fetch(
	ctx context.Context, c *client.Client, t client.Target, q url.Values, accept string,
) (answers [][]byte, missing []error, err error) {
	if len(t.Names) == 0 {
		data, err := c.Do(ctx, client.Request{Path: t.Path(c.NamespaceOf(t.Resource), ""), Query: q, Accept: accept})
		if err != nil {
			return nil, nil, err
		}
		return [][]byte{data}, nil, nil
	}
	for _, name := range t.Names {
		data, err := c.Do(ctx, client.Request{Path: t.Path(c.NamespaceOf(t.Resource), name), Accept: accept})
		switch {
		case apierrors.IsNotFound(err):
			missing = append(missing, err)
		case err != nil:
			return nil, nil, err
		default:
			answers = append(answers, data)
		}
	}
	return answers, missing, nil
}

// ReportMissing prints the errors for objects that were not found, and fails if there are any.
func ReportMissing(a *client.App, absent []error) error {
	if len(absent) == 0 {
		return nil
	}
	for _, err := range absent {
		a.PrintError(client.ErrorText(err))
	}
	return term.ErrPrinted
}

// PrintNothingFound is kubectl's sentence for an empty answer.
func PrintNothingFound(a *client.App, c *client.Client, targets []client.Target) {
	namespaced := slices.ContainsFunc(targets, func(t client.Target) bool { return t.Namespaced })
	if namespaced && c.Namespace != "" {
		term.Fprintf(a.Err, "No resources found in %s namespace.\n", c.Namespace)
		return
	}
	term.Fprintf(a.Err, "No resources found\n")
}

// PodsOf lists the pods that a label selector matches.
func PodsOf(ctx context.Context, c *client.Client, selector string) ([]corev1.Pod, error) {
	var list corev1.PodList
	err := c.Get(ctx, client.MustResource("pods").Path(c.Namespace, ""), url.Values{"labelSelector": {selector}}, &list)
	return list.Items, err
}

// LabelSelector reads spec.selector, which is a LabelSelector or a plain map.
func LabelSelector(o *unstructured.Unstructured, r client.Resource) (string, error) {
	raw, ok, _ := unstructured.NestedMap(o.Object, "spec", "selector")
	if !ok {
		return "", fmt.Errorf("%s has no pod selector; specify a pod", r.Name(o.GetName()))
	}
	var s metav1.LabelSelector
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(raw, &s); err != nil {
		return "", err
	}
	if len(s.MatchLabels)+len(s.MatchExpressions) == 0 {
		var pairs []string
		for k, v := range raw {
			pairs = append(pairs, fmt.Sprintf("%s=%v", k, v))
		}
		return strings.Join(pairs, ","), nil
	}
	selector, err := metav1.LabelSelectorAsSelector(&s)
	if err != nil {
		return "", err
	}
	return selector.String(), nil
}
