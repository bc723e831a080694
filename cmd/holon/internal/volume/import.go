package volume

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
)

// importedClaimSize is the storage request of a claim created by an import. It is small because a manifest
// applied later can only raise it. Sizes are not enforced.
const importedClaimSize = "1Mi"

func importCommand(a *client.App) *cobra.Command {
	job := importer{a: a}
	c := &cobra.Command{
		Use:   "import [NAMESPACE/]CLAIM [FILE]",
		Short: "Make a tar archive the data of a claim",
		Long: `Make a tar archive, plain or compressed with gzip, the data of a claim. Without
FILE, or with -, it is read from stdin. The claim and its namespace are created
if they do not exist.

The archive is unpacked into a new volume, which the claim gets only when it is
complete. If the claim has data, this needs --replace: its pods start again on
the new volume, and the old one is kept until you remove it.

The volume db of the Compose project shop is the claim shop/db. You can import
it before or after the first 'holon compose up'.`,
		Example: `  holon volume import shop/uploads uploads.tar.gz
  holon volume import shop/uploads uploads.tar.gz --replace
  sudo tar -c -C /srv/photos . | holon volume import photos --node n2`,
		Args: term.Args(1, 2, "a claim, and perhaps a file"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			file, source, size := fileArgument(args), a.In, int64(0)
			if file != "" {
				f, err := os.Open(file)
				if err != nil {
					return err
				}
				defer f.Close()
				if info, err := f.Stat(); err == nil && info.IsDir() {
					return term.Usagef("%s is a directory; use: %s | holon volume import %s", file, term.CommandLine("tar", "-c", "-C", file, "."), args[0])
				} else if err == nil {
					size = info.Size()
				}
				source = f
			} else if term.IsTerminal(a.In) {
				return term.Usagef("an archive is not read from a terminal; name a file, or pipe one in")
			}
			if job.c, job.claim, err = connectFor(a, args[0]); err != nil {
				return err
			}
			return job.run(cmd.Context(), source, size)
		},
	}
	c.Flags().BoolVar(&job.replace, "replace", false, "replace the data that the claim has; that volume is kept")
	c.Flags().StringVar(&job.node, "node", "", "node for the data of a claim that has none in reach (default: the one that you ask)")
	_ = c.RegisterFlagCompletionFunc("node", a.CompleteNodes)
	return c
}

type importer struct {
	a       *client.App
	c       *client.Client
	claim   string // NAMESPACE/NAME
	node    string
	replace bool
}

// A creation is an object that an import needs and that does not exist.
type creation struct {
	name    string
	request client.Request
}

func (m *importer) run(ctx context.Context, source io.Reader, size int64) error {
	missing, err := m.missing(ctx)
	if err != nil {
		return err
	}
	bar := cli.NewBar(m.a.Err)
	// Reading stdin cannot be interrupted. With a pipe between, the request ends all the same, and so does the program.
	archive, feed := io.Pipe()
	defer archive.Close()
	defer context.AfterFunc(ctx, func() { feed.CloseWithError(ctx.Err()) })()
	unread := make(chan error, 1)
	go func() {
		_, err := io.Copy(feed, source)
		unread <- err
		feed.CloseWithError(err)
	}()
	in := &meter{Reader: archive, bar: bar, step: "importing " + m.claim, total: size, drawn: term.IsTerminal(m.a.Err)}
	last, err := m.upload(ctx, in, missing)
	if in.drawn {
		term.Fprintf(term.Exact(m.a.Err), "\r\x1b[K") // not bar.Clear: the transport may still be reading
	}
	select {
	case failed := <-unread:
		if err != nil && errors.As(failed, new(*os.PathError)) { // rather than what the node made of it
			err = failed
		}
	default:
	}
	if err != nil {
		return cmp.Or(ctx.Err(), err)
	}
	for _, made := range missing {
		term.Fprintf(m.a.Out, "%s created\n", made.name)
	}
	term.Fprintf(m.a.Out, "imported into %s on %s: %s\n", m.claim, last.Node, contentText(last))
	if last.Replaced != "" {
		term.Fprintf(m.a.Out, "its pods start again on this data; the earlier volume is kept\n"+
			"  to go back:   holon volume undelete %s --from %s\n  to remove it: holon volume rm %s\n", m.claim, last.Replaced, last.Replaced)
	}
	return nil
}

// missing lists what has to be created, and fails now if that would be refused after the upload.
func (m *importer) missing(ctx context.Context) ([]creation, error) {
	namespace, name, _ := strings.Cut(m.claim, "/")
	claims, namespaces := client.MustResource("persistentvolumeclaims"), client.MustResource("namespaces")
	if _, err := typed.Object(ctx, m.c, claims.Path(namespace, name)); !apierrors.IsNotFound(err) {
		return nil, err
	}
	missing := []creation{{claims.Name(name), client.Request{Method: http.MethodPost, Path: claims.Path(namespace, ""), Body: fmt.Appendf(nil,
		`{"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": %q, "annotations": {%q: "true"}},
		"spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": %q}}}}`, name, cli.ImportedAnnotation, importedClaimSize)}}}
	try := func() error {
		request := missing[0].request
		request.Query = url.Values{"dryRun": {"All"}}
		_, err := m.c.Do(ctx, request)
		return err
	}
	if err := try(); !apierrors.IsNotFound(err) {
		return missing, err
	}
	missing = []creation{{namespaces.Name(namespace), client.Request{Method: http.MethodPost, Path: namespaces.Path("", ""), Body: fmt.Appendf(nil,
		`{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": %q}}`, namespace)}}, missing[0]}
	return missing, try()
}

// upload sends an archive, and creates what is missing once the node has all of it.
func (m *importer) upload(ctx context.Context, source io.Reader, missing []creation) (note holonv1.ArchiveNote, err error) {
	// A program that writes the archive may take longer to start than a node waits, as when Docker pulls its image.
	archive := bufio.NewReaderSize(source, archiveBuffer)
	if _, err := archive.Peek(1); err != nil && !errors.Is(err, io.EOF) {
		return note, err
	}
	answer, err := openPatiently(ctx, m.c, client.Request{
		Method: http.MethodPut, Path: holonv1.ArchivesPath + "/" + m.claim, Stream: archive,
		Query: url.Values{"node": {m.node}, "replace": {strconv.FormatBool(m.replace)}, "await": {strconv.FormatBool(len(missing) > 0)}},
	})
	if err != nil {
		return note, err
	}
	defer answer.Close()
	for notes, outcome := json.NewDecoder(answer), "nothing was imported, try again"; !note.Done; {
		note = holonv1.ArchiveNote{}
		if err := notes.Decode(&note); err != nil {
			return note, fmt.Errorf("%s broke off: %w; %s", m.c.Server, err, outcome)
		}
		if note.Error != "" {
			return note, errors.New(note.Error)
		}
		if !note.Staged {
			continue
		}
		outcome = "see in 'holon volume ls' whether the claim got the data"
		for _, object := range missing {
			if _, err := m.c.Do(ctx, object.request); err != nil && !apierrors.IsAlreadyExists(err) {
				return note, fmt.Errorf("nothing was imported: cannot create %s: %w", object.name, err)
			}
		}
	}
	return note, nil
}
