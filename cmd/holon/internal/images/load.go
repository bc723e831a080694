package images

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
	"holon/node/image"
	"holon/runtime"
)

// LoadOptions are the flags of `image load`.
type LoadOptions struct {
	node string
	all  bool
}

func imageLoadCommand(a *client.App) *cobra.Command {
	var o LoadOptions
	c := &cobra.Command{
		Use:   "load FILE|NAME",
		Short: "Load an image from a file or from your local Podman",
		Long: `Load images onto a node. FILE is an archive from 'podman save' or 'docker save'
with one or more images, optionally compressed with gzip, zstd, xz or bzip2; -
is stdin. NAME is an image in your user's Podman, or else one that some node
has. The archive is verified on arrival.

One node is enough: the others get the image from it when a pod needs it. With
--node or --all it is copied right away.`,
		Example: `  holon image load shop.tar
  podman build -t localhost/shop:1 . && holon image load localhost/shop:1 --all
  holon image load localhost/shop:1 --node n2     # from a node that has it
  ssh build 'docker save shop | gzip' | holon image load -`,
		Args: term.Args(1, 1, "an archive file, - for stdin, or the name of an image"), ValidArgsFunction: completeImages(a),
		RunE: func(cmd *cobra.Command, args []string) error {
			if o.all && o.node != "" {
				return term.Usagef("--all and --node cannot be used together")
			}
			return Load(cmd.Context(), a, args[0], o)
		},
	}
	c.Flags().StringVar(&o.node, "node", "", "load the image onto this node (default: the one you are connected to)")
	c.Flags().BoolVar(&o.all, "all", false, "load the image onto all reachable nodes")
	_ = c.RegisterFlagCompletionFunc("node", a.CompleteNodes)
	return c
}

// Load sends the node an archive, or an image of the local Podman.
func Load(ctx context.Context, a *client.App, what string, o LoadOptions) error {
	c, err := a.Connect()
	if err != nil {
		return err
	}
	source, err := openImage(ctx, a, what)
	if err != nil {
		return err
	}
	if source == nil { // no file, and no image here
		here, err := nodeName(ctx, c)
		if err != nil {
			return err
		}
		return copyImage(ctx, a, c, holonv1.ImageCopy{Name: what}, here, o)
	}
	there, verb, err := hasImage(ctx, c, what, source), "already exists", nil
	if there == nil {
		verb = "loaded"
		if there, err = upload(ctx, a, c, source); err != nil {
			return fmt.Errorf("no image was loaded: %w", err)
		}
	}
	_ = source.end()
	for _, i := range there {
		nameDigests(ctx, a, c, i, source.digests)
		if err := loaded(ctx, a, c, i, verb, o); err != nil {
			return err
		}
	}
	return nil
}

// loaded says that an image is on a node, and has it copied to others.
func loaded(ctx context.Context, a *client.App, c *client.Client, i holonv1.ImageInfo, verb string, o LoadOptions) error {
	node := strings.Join(i.Nodes, ",")
	if len(i.Names) == 0 {
		term.Fprintf(a.Out, "image %s %s on %s; it has no name: save it with its name, or refer to it as sha256:%s in pods\n",
			image.Short(i.ID), verb, node, i.ID)
		return nil
	}
	term.Fprintf(a.Out, "image %s %s on %s (%s, %s)\n", strings.Join(i.Names, ", "), verb, node, image.Short(i.ID), image.Bytes(i.Size))
	if !o.all && o.node == "" {
		tellOthers(ctx, a, c, i)
		return nil
	}
	for _, name := range i.Names {
		if err := copyImage(ctx, a, c, holonv1.ImageCopy{Name: name, ID: i.ID}, node, o); err != nil {
			return err
		}
	}
	return nil
}

// tellOthers says who has another image by the same name: pods there go on with that.
func tellOthers(ctx context.Context, a *client.App, c *client.Client, loaded holonv1.ImageInfo) {
	list, err := listImages(ctx, c, "")
	if err != nil {
		return // it is loaded, and that was all that was asked
	}
	for _, other := range list.Items {
		at := slices.IndexFunc(other.Names, func(name string) bool { return slices.Contains(loaded.Names, name) })
		if at >= 0 && other.ID != loaded.ID {
			a.Warn(fmt.Sprintf("%s is a different image on %s, and pods there keep using it; --all loads this one onto all nodes "+
				"with the same CPU architecture",
				other.Names[at], strings.Join(other.Nodes, ", ")))
		}
	}
}

// nameDigests tells the node by which digests the user's Podman knows an image: those of
// the registry that it came from, which no archive has. Pods may name it by them.
func nameDigests(ctx context.Context, a *client.App, c *client.Client, i holonv1.ImageInfo, digests []string) {
	for _, name := range digests {
		_, digest, _ := strings.Cut(name, "@")
		if i.Digests == nil || slices.Contains(i.Digests, digest) { // nil: a node that keeps none
			continue
		}
		i.Digests = append(i.Digests, digest)
		body, err := json.Marshal(holonv1.ImageCopy{Name: name, ID: i.ID, Nodes: i.Nodes[:1]})
		if err == nil {
			err = cli.FollowRequest(ctx, a, c, client.Request{Method: http.MethodPost, Path: holonv1.CopyImagePath, Body: body})
		}
		if err != nil {
			a.Warn(fmt.Sprintf("pods cannot refer to it by its digest %s: %v", name, err))
		}
	}
}

// hasImage is the image that would be sent, if the node has it under that name: the
// user's Podman may be the node's own. Nil if not, or if that cannot be told.
func hasImage(ctx context.Context, c *client.Client, name string, source *imageSource) []holonv1.ImageInfo {
	if source.id == "" {
		return nil
	}
	node, err := nodeName(ctx, c)
	if err != nil {
		return nil
	}
	list, err := listImages(ctx, c, node)
	if err != nil {
		return nil
	}
	wanted, err := runtime.ParseImageName(name)
	if err != nil {
		return nil
	}
	for _, i := range list.Items {
		at := slices.IndexFunc(i.Names, func(known string) bool { return slices.Contains(wanted.Names(), known) })
		if i.ID == source.id && at >= 0 {
			i.Names = i.Names[at : at+1]
			return []holonv1.ImageInfo{i}
		}
	}
	return nil
}

func nodeName(ctx context.Context, c *client.Client) (string, error) {
	var status holonv1.ClusterStatus
	err := c.Get(ctx, holonv1.StatusPath, nil, &status)
	return status.Node, err
}

// copyImage makes the nodes that the flags name get an image; without flags the one
// that is asked, here.
func copyImage(ctx context.Context, a *client.App, c *client.Client, ask holonv1.ImageCopy, here string, o LoadOptions) error {
	switch {
	case o.node != "":
		ask.Nodes = []string{o.node}
	case !o.all:
		ask.Nodes = []string{here}
	}
	body, err := json.Marshal(ask)
	if err != nil {
		return err
	}
	if err := cli.FollowRequest(ctx, a, c, client.Request{Method: http.MethodPost, Path: holonv1.CopyImagePath, Body: body}); err != nil {
		return err
	}
	where := "every reachable node has it"
	if len(ask.Nodes) > 0 {
		where = ask.Nodes[0] + " has it"
	}
	term.Fprintf(a.Out, "image %s: %s\n", ask.Name, where)
	return nil
}

// imageSource is an archive to send.
type imageSource struct {
	io.Reader
	what string
	size int64        // 0: unknown
	end  func() error // may be called again
	// Of an image of the user's Podman:
	id      string
	digests []string // REPO@sha256:HEX
}

// openImage finds what is meant: a file, stdin, or an image of the user's Podman. Nil:
// none of these.
func openImage(ctx context.Context, a *client.App, what string) (*imageSource, error) {
	if what == "-" {
		return &imageSource{Reader: a.In, what: "the archive", end: func() error { return nil }}, nil
	}
	f, err := os.Open(what)
	if err == nil {
		info, err := f.Stat()
		if err == nil && info.IsDir() {
			err = fmt.Errorf("%s is a directory; expected an archive from 'podman save'", what)
		}
		if err != nil {
			_ = f.Close()
			return nil, err
		}
		return &imageSource{Reader: f, what: what, size: info.Size(), end: sync.OnceValue(f.Close)}, nil
	}
	if !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	return savedByPodman(ctx, what)
}

// savedByPodman is an image of the Podman of this user as an archive; nil if there is
// none.
func savedByPodman(ctx context.Context, name string) (*imageSource, error) {
	podman, err := exec.LookPath("podman")
	if err != nil || strings.HasPrefix(name, "-") || exec.CommandContext(ctx, podman, "image", "exists", name).Run() != nil {
		return nil, nil
	}
	said, err := exec.CommandContext(ctx, podman, "image", "inspect", "--format", "{{.Id}}{{range .RepoDigests}} {{.}}{{end}}", name).Output()
	words := strings.Fields(string(said))
	if err == nil && len(words) == 0 {
		err = errors.New("no output")
	}
	if err != nil {
		return nil, fmt.Errorf("podman image inspect %s: %w", name, err)
	}
	cmd := exec.CommandContext(ctx, podman, "save", "--quiet", "--format", "docker-archive", name)
	problem := new(bytes.Buffer)
	cmd.Stderr = problem
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	return &imageSource{Reader: out, what: name, id: words[0], digests: words[1:], end: sync.OnceValue(func() error {
		_ = out.Close() // ends a save that nobody reads any more
		if err := cmd.Wait(); err != nil {
			return fmt.Errorf("podman save %s: %w: %s", name, err, strings.TrimSpace(problem.String()))
		}
		return nil
	})}, nil
}

// upload sends an archive and says how far it is. Neither side may stand still for
// longer than the request timeout.
func upload(ctx context.Context, a *client.App, c *client.Client, source *imageSource) ([]holonv1.ImageInfo, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	wait := a.StartProgress("sending %s to %s", source.what, c.Server)
	defer wait.Stop()
	body := &uploadBody{source: source, wait: wait, sum: sha256.New(), trailer: http.Header{holonv1.ImageSum: nil}}
	if c.Timeout > 0 {
		body.patience = c.Timeout
		body.timer = time.AfterFunc(c.Timeout, func() { body.stalled.Store(true); cancel() })
		defer body.timer.Stop()
	}
	answer, err := c.Open(ctx, client.Request{
		Method: http.MethodPost, Path: holonv1.ImagesPath, Stream: body, Trailer: body.trailer, ContentType: "application/octet-stream",
	})
	if body.stalled.Load() {
		err = c.Explain(context.DeadlineExceeded)
	}
	failed := body.failed.Load()
	_ = source.end() // if that failed, so did the reading
	if err == nil {
		defer answer.Close()
	}
	switch {
	case failed != nil: // rather than what the node made of it
		return nil, *failed
	case err != nil:
		return nil, err
	}
	lines := json.NewDecoder(answer)
	for {
		var line holonv1.ImageProgress
		if err := lines.Decode(&line); err != nil {
			return nil, fmt.Errorf("%s broke off its answer: %w", c.Server, err)
		}
		body.alive()
		switch {
		case line.Error != "":
			return nil, errors.New(line.Error)
		case line.Progress == "":
			return line.Images, nil
		}
		wait.Update("%s", line.Progress)
	}
}

// uploadBody reads a source, and ends with its checksum.
type uploadBody struct {
	source   *imageSource
	wait     *term.Progress
	sum      hash.Hash
	sent     int64
	told     time.Time
	trailer  http.Header
	timer    *time.Timer // nil: for ever
	patience time.Duration
	stalled  atomic.Bool
	failed   atomic.Pointer[error] // of the source
}

func (b *uploadBody) alive() {
	if b.timer != nil {
		b.timer.Reset(b.patience)
	}
}

func (b *uploadBody) Read(p []byte) (int, error) {
	b.alive()
	n, err := b.source.Read(p)
	b.sum.Write(p[:n])
	b.sent += int64(n)
	if errors.Is(err, io.EOF) {
		if bad := b.source.end(); bad != nil {
			err = bad
		}
	}
	switch {
	case errors.Is(err, io.EOF):
		b.trailer.Set(holonv1.ImageSum, hex.EncodeToString(b.sum.Sum(nil)))
	case err != nil:
		b.failed.Store(&err)
	}
	if time.Since(b.told) >= time.Second {
		b.told = time.Now()
		of := ""
		if b.source.size > 0 {
			of = " of " + image.Bytes(b.source.size)
		}
		b.wait.Update("sending %s, %s%s", b.source.what, image.Bytes(b.sent), of)
	}
	return n, err
}
