package workloads

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/client-go/util/jsonpath"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
)

func NewWaitCommand(a *client.App) *cobra.Command {
	var (
		s         cli.Selection
		condition string
		timeout   time.Duration
	)
	c := &cobra.Command{
		Use:   "wait KIND NAME --for CONDITION",
		Short: "Wait for a condition on objects",
		Example: `  holon wait deploy/web --for condition=Available --timeout 60s
  holon wait pods -l app=web --for condition=Ready
  holon wait pod/web-0 --for delete
  holon wait deploy/web --for jsonpath='{.status.readyReplicas}'=3`,
		Args:              client.TargetArgs,
		ValidArgsFunction: a.CompleteTargets,
		RunE: func(cmd *cobra.Command, args []string) error {
			met, err := parseCondition(condition)
			if err != nil {
				return err
			}
			ctx, cancel := client.WithTimeout(cmd.Context(), timeout)
			defer cancel()
			return client.TimeoutCause(ctx, wait(ctx, a, s, args, met, condition == "delete"))
		},
	}
	s.AddFlags(c)
	c.Flags().StringVar(&condition, "for", "", "condition=NAME[=VALUE], jsonpath='{PATH}'=VALUE, create or delete")
	c.Flags().DurationVar(&timeout, "timeout", 30*time.Second, "how long to wait; 0: no limit")
	return c
}

// predicate says whether an object is as wanted; nil is an object that is not there.
type predicate func(event string, o *cli.Object) (bool, error)

func parseCondition(text string) (predicate, error) {
	kind, rest, _ := strings.Cut(text, "=")
	switch kind {
	case "delete":
		return func(event string, o *cli.Object) (bool, error) { return o == nil || event == "DELETED", nil }, nil
	case "create":
		return func(event string, o *cli.Object) (bool, error) { return o != nil && event != "DELETED", nil }, nil
	case "condition":
		name, value, ok := strings.Cut(rest, "=")
		if !ok {
			value = "True"
		}
		if name == "" {
			break
		}
		return func(_ string, o *cli.Object) (bool, error) {
			if o == nil {
				return false, nil
			}
			status, _ := o.Condition(name)
			return strings.EqualFold(status, value), nil
		}, nil
	case "jsonpath":
		end := strings.LastIndex(rest, "}")
		if end < 0 {
			break
		}
		return jsonpathCondition(rest[:end+1], strings.TrimPrefix(rest[end+1:], "="))
	}
	return nil, term.Usagef("--for %q is not condition=NAME, jsonpath='{PATH}'=VALUE, create or delete", text)
}

func jsonpathCondition(path, value string) (predicate, error) {
	p := jsonpath.New("for").AllowMissingKeys(true)
	if err := p.Parse(path); err != nil {
		return nil, term.Usagef("bad JSONPath %q: %v", path, err)
	}
	return func(_ string, o *cli.Object) (bool, error) {
		if o == nil {
			return false, nil
		}
		var out bytes.Buffer
		if err := p.Execute(&out, o.Object); err != nil {
			return false, err
		}
		return value == "" && out.Len() > 0 || value != "" && out.String() == value, nil
	}, nil
}

func wait(ctx context.Context, a *client.App, s cli.Selection, args []string, met predicate, forDelete bool) error {
	c, err := a.Connect()
	if err != nil {
		return err
	}
	progress := a.StartProgress("waiting for %s", strings.Join(args, " "))
	defer progress.Stop()
	objects, err := waitList(ctx, c, s, args)
	if err != nil {
		return err
	}
	if len(objects) == 0 && !forDelete {
		return fmt.Errorf("no matching resources found; to wait for an object to be created, use --for create")
	}
	for _, p := range objects {
		if err := cli.WaitObject(ctx, c, p.Resource, p.namespace, p.objectName, met); err != nil {
			return err
		}
		term.Fprintf(a.Out, "%s condition met\n", p.Name(p.objectName))
	}
	return nil
}

// awaited is an object that may not exist.
type awaited struct {
	client.Resource
	namespace, objectName string
}

// waitList finds what to wait for: names are taken as they are, because they
// may come or go; selectors are looked up once.
func waitList(ctx context.Context, c *client.Client, s cli.Selection, args []string) ([]awaited, error) {
	targets, err := c.FindTargets(ctx, args)
	if err != nil {
		return nil, err
	}
	var all []awaited
	for _, t := range targets {
		for _, name := range t.Names {
			all = append(all, awaited{t.Resource, c.NamespaceOf(t.Resource), name})
		}
	}
	if len(all) > 0 {
		return all, s.Check(targets[0])
	}
	found, _, err := s.Pick(ctx, c, args)
	for _, p := range found {
		all = append(all, awaited{p.Resource, p.Object.GetNamespace(), p.Object.GetName()})
	}
	return all, err
}
