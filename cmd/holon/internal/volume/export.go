package volume

import (
	"archive/tar"
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
)

const (
	// archiveSilence is how long export and import wait for a node that sends nothing. Nodes give up on each other sooner.
	archiveSilence = 3 * time.Minute
	archiveBuffer  = 256 << 10
	tarBlock       = 512
)

func exportCommand(a *client.App) *cobra.Command {
	return &cobra.Command{
		Use:   "export [NAMESPACE/]CLAIM [FILE]",
		Short: "Write the files of a claim as a tar archive",
		Long: `Write the files of a claim as a tar archive, through any node. Owners, modes,
times, links, holes and extended attributes are kept. Without FILE, or with -,
it goes to stdout. A FILE that ends in .gz or .tgz is compressed.

Pods go on meanwhile, so stop those that write, such as a database, first.

FILE appears only when it is complete. If an export to stdout fails, what was
written is an archive that tar reports as truncated.`,
		Example: "  holon volume export shop/uploads uploads.tar.gz\n  holon volume export shop/uploads | tar -tv",
		Args:    term.Args(1, 2, "a claim, and perhaps a file"),
		RunE: func(cmd *cobra.Command, args []string) error {
			file := fileArgument(args)
			switch ext := filepath.Ext(file); {
			case file == "" && term.IsTerminal(a.Out):
				return term.Usagef("an archive is not written to a terminal; name a file, or redirect the output")
			case ext == ".zst" || ext == ".xz" || ext == ".bz2" || ext == ".zip":
				return term.Usagef("holon cannot write %s files; use .tar or .tar.gz, or pipe the output to a compressor", ext)
			}
			c, claim, err := connectFor(a, args[0])
			if err != nil {
				return err
			}
			return exportVolume(cmd.Context(), a, c, claim, file)
		},
	}
}

// fileArgument is the second argument; empty for a standard stream.
func fileArgument(args []string) string {
	if len(args) < 2 || args[1] == "-" {
		return ""
	}
	return args[1]
}

func exportVolume(ctx context.Context, a *client.App, c *client.Client, claim, file string) (err error) {
	var last holonv1.ArchiveNote
	fetch := func(w io.Writer) (err error) {
		last, err = fetchArchive(ctx, a, c, claim, w)
		return err
	}
	switch ext := filepath.Ext(file); {
	case file == "":
		out := bufio.NewWriterSize(term.Exact(a.Out), archiveBuffer)
		err = fetch(out)
		return cmp.Or(out.Flush(), err)
	case ext == ".gz" || ext == ".tgz":
		err = cli.WriteFile(file, func(w io.Writer) error {
			packed := gzip.NewWriter(w)
			return cmp.Or(fetch(packed), packed.Close())
		})
	default:
		err = cli.WriteFile(file, fetch)
	}
	if err == nil {
		term.Fprintf(a.Out, "exported %s from %s to %s: %s\n", claim, last.Node, file, contentText(last))
	}
	return err
}

func contentText(n holonv1.ArchiveNote) string {
	return term.Plural(int(n.Entries), "file") + ", " + term.FormatBytes(n.Bytes) // directories and links count as files
}

func fetchArchive(ctx context.Context, a *client.App, c *client.Client, claim string, w io.Writer) (last holonv1.ArchiveNote, err error) {
	var answer *http.Response
	body, err := openPatiently(ctx, c, client.Request{
		Path: holonv1.ArchivesPath + "/" + claim, Query: url.Values{"trailer": {"1"}}, Answered: func(r *http.Response) { answer = r },
	})
	if err != nil {
		return last, err
	}
	defer body.Close()
	bar := cli.NewBar(a.Err)
	defer bar.Clear()
	in := &meter{Reader: body, bar: bar, step: "exporting " + claim, drawn: term.IsTerminal(a.Err)}
	err = copyArchive(w, in, func() error {
		if _, err := io.Copy(io.Discard, body); err != nil { // the trailer follows the body
			return err
		}
		if json.Unmarshal([]byte(answer.Trailer.Get(holonv1.ArchiveResult)), &last) != nil || !last.Done {
			return errors.New("the node has not confirmed it")
		}
		return nil
	})
	switch {
	case err == nil:
	case ctx.Err() != nil:
		return last, ctx.Err()
	case errors.As(err, new(*fs.PathError)): // of the file, not of the node
		return last, err
	case json.Unmarshal([]byte(answer.Trailer.Get(holonv1.ArchiveResult)), &last) == nil && last.Error != "":
		return last, fmt.Errorf("the archive is incomplete: %s", last.Error)
	default:
		return last, fmt.Errorf("the archive is incomplete: %s broke off: %w; try again", c.Server, err)
	}
	if len(last.Pods) > 0 && !warnedOfPods(answer) {
		bar.Clear()
		a.Warn(holonv1.NotOnePointInTime(last.Pods))
	}
	return last, nil
}

// warnedOfPods reports whether pods ran at the beginning already, which the node says in a Warning header.
func warnedOfPods(answer *http.Response) bool {
	_, ending, _ := strings.Cut(holonv1.NotOnePointInTime(nil), ";")
	return strings.Contains(strings.Join(answer.Header.Values("Warning"), ""), ending)
}

// copyArchive passes on a tar archive, and writes its end only once confirm has succeeded.
//
// GNU tar takes an archive that stops between two files for a whole one. So after an error, the output ends either
// within a file, or with the header of a file that does not follow.
func copyArchive(w io.Writer, r io.Reader, confirm func() error) error {
	var head bytes.Buffer // what precedes the content of a file: the padding of the last one, and headers
	out := &offsetWriter{w: w}
	tee := &struct{ io.Writer }{}
	// bufio returns an error only after the data that came with it, so a file that ends in one lacks at least a byte.
	archive, buf := tar.NewReader(io.TeeReader(bufio.NewReaderSize(r, archiveBuffer), tee)), make([]byte, archiveBuffer)
	for {
		tee.Writer = &head
		_, err := archive.Next()
		end := errors.Is(err, io.EOF)
		if end {
			err = confirm()
		}
		if err != nil {
			return cmp.Or(out.spoil(), err)
		}
		if _, err := head.WriteTo(out); err != nil || end {
			return err
		}
		for tee.Writer = out; err == nil; {
			_, err = archive.Read(buf)
		}
		if !errors.Is(err, io.EOF) {
			return err
		}
	}
}

type offsetWriter struct {
	w      io.Writer
	offset int64
}

func (o *offsetWriter) Write(p []byte) (int, error) {
	n, err := o.w.Write(p)
	o.offset += int64(n)
	return n, err
}

// spoil completes the last block, and announces a file that does not follow.
func (o *offsetWriter) spoil() error {
	if _, err := o.Write(make([]byte, -o.offset&(tarBlock-1))); err != nil {
		return err
	}
	return tar.NewWriter(o).WriteHeader(&tar.Header{Name: "./THIS-ARCHIVE-IS-INCOMPLETE", Mode: 0o600, Size: tarBlock})
}

// meter draws how much has been read, if it is shown on a terminal.
type meter struct {
	io.Reader
	bar         *cli.Bar
	drawn       bool
	step        string
	done, total int64 // total is 0 if it is unknown
	shown       time.Time
}

func (m *meter) Read(p []byte) (int, error) {
	n, err := m.Reader.Read(p)
	if m.done += int64(n); m.drawn && time.Since(m.shown) >= cli.CopyPoll {
		if m.shown = time.Now(); m.total > 0 {
			m.bar.Show(m.step, m.done, m.total)
		} else {
			m.bar.Show(m.step+", "+term.FormatBytes(m.done), 0, 0)
		}
	}
	return n, err
}

// openPatiently is Open for an answer that takes as long as it needs, but fails when a node sends nothing for archiveSilence.
func openPatiently(ctx context.Context, c *client.Client, r client.Request) (io.ReadCloser, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	answer := &patientBody{cancel: cancel}
	defer answer.watch().Stop()
	body, err := c.Open(ctx, r)
	if err != nil {
		cancel(nil)
		return nil, err
	}
	answer.body = body
	return answer, nil
}

type patientBody struct {
	body   io.ReadCloser
	cancel context.CancelCauseFunc
}

func (b *patientBody) watch() *time.Timer {
	return time.AfterFunc(archiveSilence, func() { b.cancel(fmt.Errorf("it has sent nothing for %s", archiveSilence)) })
}

func (b *patientBody) Read(p []byte) (int, error) {
	defer b.watch().Stop()
	return b.body.Read(p)
}

func (b *patientBody) Close() error {
	b.cancel(nil)
	return b.body.Close()
}
