package pods

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/remotecommand"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/local"
	"holon/cmd/holon/term"
)

func NewCopyCommand(a *client.App) *cobra.Command {
	var container string
	c := &cobra.Command{
		Use:   "cp SOURCE DESTINATION",
		Short: "Copy files to or from a container",
		Long: `Copy a file or directory to or from a container, whose image must contain tar.
One side is POD:PATH, NAMESPACE/POD:PATH or KIND/NAME:PATH. If the destination
is a directory, the copy is put into it; DIR/. copies only the contents of DIR.
Symbolic links inside a directory are not copied out of a container.`,
		Example: `  holon cp index.html web-0:/srv/www/
  holon cp deploy/web:/var/log/web ./logs`,
		Args: term.Args(2, 2, "a source and a destination, such as web-0:/etc/hosts ."),
		RunE: func(cmd *cobra.Command, args []string) error {
			return copyFiles(cmd.Context(), a, args[0], args[1], container)
		},
	}
	c.Flags().StringVarP(&container, "container", "c", "", "container name (default: the first one)")
	return c
}

func copyFiles(ctx context.Context, a *client.App, source, destination, container string) error {
	fromPod, from := cli.SplitRemotePath(source)
	toPod, to := cli.SplitRemotePath(destination)
	if (fromPod == "") == (toPod == "") || from == "" || to == "" {
		return term.Usagef("one side must be POD:PATH and the other a local path")
	}
	c, err := a.Connect()
	if err != nil {
		return err
	}
	target := cmp.Or(fromPod, toPod)
	if namespace, name, ok := strings.Cut(target, "/"); ok {
		// kubectl's reading, NAMESPACE/POD, comes first: a namespace may be called "jobs".
		_, _, noKind := c.FindOne(ctx, []string{target})
		if noKind != nil || c.Get(ctx, client.MustResource("pods").Path(namespace, name), nil, &corev1.Pod{}) == nil {
			c.Namespace, target = namespace, name
		}
	}
	t := transfer{a: a, c: c}
	if t.pod, err = onePod(ctx, a, c, target); err != nil {
		return err
	}
	if t.container, err = pickContainer(a, t.pod, container); err != nil {
		return err
	}
	return t.copy(ctx, from, to, toPod != "")
}

func (t transfer) copy(ctx context.Context, from, to string, upload bool) error {
	onStreamError(func(error) {}) // one end of the pipeline reports the cause
	defer t.a.StartProgress("copying %s to %s", from, to).Stop()
	if upload {
		return t.upload(ctx, from, to)
	}
	return t.download(ctx, from, to)
}

// transfer copies by running tar in a container.
type transfer struct {
	a         *client.App
	c         *client.Client
	pod       *corev1.Pod
	container string
}

func (t transfer) upload(ctx context.Context, from, to string) error {
	if _, err := os.Stat(from); err != nil {
		return err
	}
	dir, name := path.Dir(to), path.Base(to)
	if strings.HasSuffix(to, "/") || t.test(ctx, "-d", to) {
		dir, name = to, copyName(from)
	}
	return pipeline(ctx,
		func(_ context.Context, w io.Writer) error { return local.WriteTar(w, from, name, t.skip) },
		func(ctx context.Context, r io.Reader) error { return t.tar(ctx, r, io.Discard, "-xmf", "-", "-C", dir) })
}

func (t transfer) download(ctx context.Context, from, to string) error {
	dir, name := path.Dir(path.Clean(from)), copyName(from)
	if name == "." {
		dir = from
	}
	if info, err := os.Stat(to); err == nil && info.IsDir() || strings.HasSuffix(to, "/") {
		to = filepath.Join(to, name)
	}
	create := "-cf"
	if t.test(ctx, "-L", path.Clean(from)) { // as the files of a ConfigMap are
		create = "-chf"
	}
	return pipeline(ctx,
		func(ctx context.Context, w io.Writer) error {
			return t.tar(ctx, nil, w, create, "-", "-C", dir, "./"+name)
		},
		func(_ context.Context, r io.Reader) error { return local.ExtractTar(r, name, to, t.skip) })
}

// copyName is what the copy of source is called inside a directory; "." stands for its contents.
func copyName(source string) string {
	if name := path.Base(source); name != ".." && name != "/" {
		return name
	}
	return "."
}

// pipeline runs write | read and returns the first error of either.
func pipeline(ctx context.Context, write func(context.Context, io.Writer) error, read func(context.Context, io.Reader) error) error {
	r, w := io.Pipe()
	both, ctx := errgroup.WithContext(ctx)
	both.Go(func() error {
		err := write(ctx, w)
		_ = w.CloseWithError(err)
		return err
	})
	both.Go(func() error {
		err := read(ctx, r)
		if err == nil {
			_, err = io.Copy(io.Discard, r) // the padding after an archive's end
		}
		_ = r.CloseWithError(err)
		return err
	})
	return both.Wait()
}

func (t transfer) skip(file string) {
	t.a.Warn(fmt.Sprintf("%q was not copied: it is neither a file nor a directory", file))
}

// test runs test(1). If it cannot be run, tar will say what is wrong.
func (t transfer) test(ctx context.Context, flag, file string) bool {
	return t.run(ctx, remotecommand.StreamOptions{Stdout: io.Discard, Stderr: io.Discard}, "test", flag, file) == nil
}

func (t transfer) tar(ctx context.Context, in io.Reader, out io.Writer, args ...string) error {
	const cannotRun, notFound = 126, 127 // as shells and container runtimes report them
	err := t.run(ctx, remotecommand.StreamOptions{Stdin: in, Stdout: out, Stderr: t.a.Err}, append([]string{"tar"}, args...)...)
	var code term.CommandExit
	switch exited := errors.As(err, &code); {
	case err == nil:
		return nil
	case code == cannotRun, code == notFound:
		return fmt.Errorf("container %s of pod %s has no tar, which copying needs; add it to the image", t.container, t.pod.Name)
	case exited:
		return fmt.Errorf("the copy is incomplete: tar in pod %s exited with code %d", t.pod.Name, int(code))
	}
	return fmt.Errorf("cannot copy with tar in pod %s: %w", t.pod.Name, err)
}

func (t transfer) run(ctx context.Context, streams remotecommand.StreamOptions, command ...string) error {
	q := url.Values{"container": {t.container}, "command": command, "stdout": {"true"}, "stderr": {"true"}}
	if streams.Stdin != nil {
		q.Set("stdin", "true")
	}
	executor, err := t.c.Executor(podPath(t.pod)+"/exec", q)
	if err != nil {
		return err
	}
	return execResult(t.c, executor.StreamWithContext(ctx, streams))
}
