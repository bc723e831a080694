// Package pods has the verbs that reach into one pod: run, logs, exec, cp and port-forward.
package pods

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/internal/manifests"
	"holon/cmd/holon/term"
)

// runOptions are the flags of run, with kubectl's names.
type runOptions struct {
	execOptions
	manifests.Options
	image, pullPolicy, labels, restart string
	env                                []string
	port                               int32
	command, attach, remove            bool
	feed                               bool // the container gets stdin, and its output comes from its log, which has the first lines too
	startTimeout                       time.Duration
}

func NewRunCommand(a *client.App) *cobra.Command {
	o := runOptions{Options: manifests.Options{Validate: "strict"}}
	c := &cobra.Command{
		Use:   "run NAME --image IMAGE [-- ARG...]",
		Short: "Run one pod from an image",
		Long: `Run one pod from an image. With -i, --attach or --rm, show its output and exit
with its exit code.

A single pod is not replaced if its node fails. For that, apply a Deployment or
a Compose file.`,
		Example: `  holon run web --image nginx --port 80
  holon run shell --image busybox -it --rm -- sh
  holon run web --image nginx --dry-run -o yaml   # only print the manifest`,
		Args: term.Args(1, -1, "a name and an image, such as web --image nginx"),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.attach = o.attach || o.stdin || o.remove
			if err := o.check(args[0]); err != nil {
				return err
			}
			return runPod(cmd.Context(), a, o, args[0], args[1:])
		},
	}
	f := c.Flags()
	f.StringVar(&o.image, "image", "", "image to run")
	f.StringVar(&o.pullPolicy, "image-pull-policy", "", "Always, IfNotPresent or Never")
	f.StringArrayVarP(&o.env, "env", "e", nil, "environment variable: NAME=VALUE")
	f.StringVarP(&o.labels, "labels", "l", "", "labels of the pod (default: run=NAME)")
	f.Int32Var(&o.port, "port", 0, "port that the container listens on")
	f.StringVar(&o.restart, "restart", "", "Always, OnFailure or Never (default: Never if attached, else Always)")
	f.BoolVar(&o.command, "command", false, "the arguments replace the image's entrypoint")
	f.BoolVarP(&o.stdin, "stdin", "i", false, "attach, and pass stdin to the container")
	f.BoolVarP(&o.tty, "tty", "t", false, "with -i: run in a terminal")
	f.BoolVar(&o.attach, "attach", false, "show the output until the container exits")
	f.BoolVar(&o.remove, "rm", false, "attach, and delete the pod afterwards")
	f.DurationVar(&o.startTimeout, "pod-running-timeout", 5*time.Minute, "how long to wait for the start")
	f.StringVar(&o.DryRun, "dry-run", "none", "none, client or server")
	f.Lookup("dry-run").NoOptDefVal = "client"
	term.AddOutputFlag(c, &o.Output, "name", "json", "yaml")
	c.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		return term.Usagef("%v (this is kubectl's run; published ports and volumes go into a Compose file)", cli.FlagError(cmd, err))
	})
	return c
}

func (o *runOptions) check(first string) error {
	switch {
	case o.image == "": // as after 'docker run'
		name, _, _ := strings.Cut(path.Base(first), ":")
		return term.Usagef("specify a name and an image: %s", term.CommandLine("holon", "run", name, "--image", first))
	case o.tty && !o.stdin:
		return term.Usagef("-t needs -i")
	case o.attach && (o.DryRun != "none" || o.Output != ""):
		return term.Usagef("--dry-run and -o cannot be used with -i, --attach or --rm")
	}
	return o.Normalize()
}

func (o *runOptions) pod(namespace, name string, args []string) (*unstructured.Unstructured, error) {
	container := corev1.Container{
		Name: strings.ReplaceAll(name, ".", "-"), Image: o.image, ImagePullPolicy: corev1.PullPolicy(o.pullPolicy), Args: args,
		Stdin: o.stdin, StdinOnce: o.stdin, TTY: o.tty,
	}
	if o.command {
		container.Command, container.Args = args, nil
	}
	if o.port != 0 {
		container.Ports = []corev1.ContainerPort{{ContainerPort: o.port}}
	}
	for _, pair := range o.env {
		key, value, ok := strings.Cut(pair, "=")
		if !ok {
			return nil, term.Usagef("--env %q is not NAME=VALUE", pair)
		}
		container.Env = append(container.Env, corev1.EnvVar{Name: key, Value: value})
	}
	set, err := labels.ConvertSelectorToLabelsMap(o.labels)
	if err != nil {
		return nil, term.Usagef("--labels: %v", err)
	}
	if len(set) == 0 {
		set = labels.Set{"run": name}
	}
	restart := corev1.RestartPolicy(o.restart)
	if o.attach {
		restart = cmp.Or(restart, corev1.RestartPolicyNever)
	}
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&corev1.Pod{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"},
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name, Labels: set},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{container}, RestartPolicy: restart},
	})
	delete(fields, "status")
	return &unstructured.Unstructured{Object: fields}, err
}

func runPod(ctx context.Context, a *client.App, o runOptions, name string, args []string) error {
	c, err := a.Connect()
	if err != nil {
		return err
	}
	o.tty = usableTTY(a, o.tty)
	manifest, err := o.pod(c.Namespace, name, args)
	if err != nil {
		return err
	}
	pods := client.MustResource("pods")
	created, verb, err := manifests.Create(ctx, c, &o.Options, pods, manifest, "kubectl-run")
	if err != nil {
		return err
	}
	if !o.attach {
		return cli.Report(a, o.Output, pods, created, verb+o.Suffix())
	}
	result := attachToPod(ctx, a, c, o, name)
	if !o.remove {
		return result
	}
	_, err = c.Do(context.WithoutCancel(ctx), client.Request{ // also after Ctrl-C, and never a newer pod of that name
		Method: http.MethodDelete, Path: pods.Path(c.Namespace, name), Body: fmt.Appendf(nil, `{"preconditions":{"uid":%q}}`, created.GetUID()),
	})
	if err != nil && !apierrors.IsNotFound(err) {
		a.PrintError(fmt.Sprintf("pod %s was not deleted: %s", name, client.ErrorText(err)))
		return cmp.Or(result, term.ErrPrinted)
	}
	return result
}

// attachToPod shows the pod's only container until it exits.
func attachToPod(ctx context.Context, a *client.App, c *client.Client, o runOptions, name string) error {
	pods := client.MustResource("pods")
	starting, cancel := client.WithTimeout(ctx, o.startTimeout)
	defer cancel()
	progress := a.StartProgress("waiting for pod %s to start", name)
	status, err := awaitContainer(starting, c, name, func(s corev1.ContainerStatus) bool { return s.State.Running != nil })
	progress.Stop()
	if err != nil && starting.Err() != nil {
		return cli.WithReasons(ctx, c, pods, name, fmt.Errorf("pod %s did not start within %v", name, o.startTimeout))
	} else if err != nil {
		return err
	}
	attached := false
	if o.container = status.Name; o.stdin && status.State.Running != nil {
		if o.tty {
			term.Fprintf(a.Err, "If you don't see a command prompt, try pressing enter.\n")
		}
		onStreamError(func(error) {}) // the container need not read all its input
		err := stream(ctx, a, c, o.execOptions, pods.Path(c.Namespace, name)+"/attach", nil)
		if attached = err == nil || errors.As(err, new(term.CommandExit)) || ctx.Err() != nil; !attached {
			a.Warn("cannot attach, showing the log instead: " + client.ErrorText(err))
		}
	}
	if o.feed && status.State.Running != nil {
		quiet, input := *a, execOptions{stdin: true, container: status.Name}
		quiet.Out, quiet.Err = io.Discard, io.Discard
		onStreamError(func(error) {}) // the container need not read all its input
		var feeding sync.WaitGroup
		fed, stop := context.WithCancel(ctx)
		defer feeding.Wait()
		defer stop()
		feeding.Go(func() { _ = stream(fed, &quiet, c, input, pods.Path(c.Namespace, name)+"/attach", nil) }) // it may have exited by now
	}
	if !attached {
		source := logSource{c.Namespace, name, status.Name}
		if err := copyLog(ctx, c, logOptions{follow: true, tail: -1}, source, &lineWriter{w: term.Exact(a.Out)}); err != nil {
			return err
		}
	}
	if status, err = awaitContainer(ctx, c, name, func(corev1.ContainerStatus) bool { return false }); err != nil {
		return err
	}
	if exit := lastExit(status); exit.ExitCode != 0 {
		if exit.Message != "" {
			a.PrintError(exit.Message)
		}
		return term.CommandExit(exit.ExitCode)
	}
	return nil
}

func lastExit(s corev1.ContainerStatus) *corev1.ContainerStateTerminated {
	return cmp.Or(s.State.Terminated, s.LastTerminationState.Terminated)
}

// startingReasons are why a container may wait although nothing is wrong.
var startingReasons = []string{"", "ContainerCreating", "PodInitializing", "Restoring", "VolumeNotMounted"}

// awaitContainer waits until the only container of a pod has exited, or is far enough.
func awaitContainer(
	ctx context.Context, c *client.Client, name string, enough func(corev1.ContainerStatus) bool,
) (status corev1.ContainerStatus, err error) {
	err = cli.WaitObject(ctx, c, client.MustResource("pods"), c.Namespace, name, func(event string, o *cli.Object) (bool, error) {
		if o == nil || event == "DELETED" {
			return false, fmt.Errorf("pod %s was deleted", name)
		}
		var pod corev1.Pod
		if err := o.Into(&pod); err != nil {
			return false, err
		}
		if len(pod.Status.ContainerStatuses) > 0 {
			status = pod.Status.ContainerStatuses[0]
		}
		switch waiting := status.State.Waiting; {
		case lastExit(status) != nil:
			return true, nil
		case pod.Status.Phase == corev1.PodFailed, pod.Status.Reason == "NodeUnreachable":
			return false, fmt.Errorf("pod %s: %s: %s", name, pod.Status.Reason, pod.Status.Message)
		case waiting != nil && !slices.Contains(startingReasons, waiting.Reason):
			return false, fmt.Errorf("pod %s cannot start: %s: %s", name, waiting.Reason, waiting.Message)
		}
		return enough(status), nil
	})
	return status, err
}
