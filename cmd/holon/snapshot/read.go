package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"time"

	"holon/cmd/holon/term"
	"holon/crdt"
	"holon/crdt/snapshot"
	"holon/crdt/state"
)

// summary is what `snapshot inspect` tells.
type summary struct {
	Cluster string `json:"cluster"`
	Node    string `json:"node"`
	Replica string `json:"replica"`
	UID     string `json:"snapshotUID,omitempty"` // of the Snapshot that it was kept for
	Taken   string `json:"taken"`
	Version string `json:"holonVersion"`
	// Objects are those that users made and that live; Records count everything,
	// deleted objects and holon's own bookkeeping included.
	Objects    int           `json:"objects"`
	Records    uint64        `json:"records"`
	Bytes      uint64        `json:"bytes"`
	FileBytes  int64         `json:"fileBytes"`
	Kinds      []kindSummary `json:"kinds"`
	Unreadable []string      `json:"unreadable,omitempty"` // keys, at most maxUnreadable
	Sealed     bool          `json:"sealedKeys"`           // it carries wrapped keys of sealed values
	SHA256     string        `json:"sha256"`               // of the file up to its last 32 bytes, which say the same
	Checksum   string        `json:"checksum"`             // "ok": whatever does not match is an error
}

// kindSummary counts one resource.
type kindSummary struct {
	Resource string `json:"resource"`
	Objects  int    `json:"objects"`
	Deleted  int    `json:"deleted"` // tombstones
	Bytes    uint64 `json:"bytes"`
	Internal bool   `json:"internal,omitempty"` // holon's own bookkeeping
}

// maxUnreadable bounds how many records that this version cannot decode are named.
const maxUnreadable = 100

func (i *summary) String() string {
	return fmt.Sprintf("%s (%s, %s) of cluster %s, as seen by %s", term.Plural(i.Objects, "object"),
		term.Plural(int(i.Records), "record"), term.FormatBytes(i.FileBytes), cmp.Or(i.Cluster, "unknown"), cmp.Or(i.Node, "an unknown node"))
}

// countingReader counts what passes.
type countingReader struct {
	in io.Reader
	n  int64
}

func (c *countingReader) Read(p []byte) (int, error) {
	n, err := c.in.Read(p)
	c.n += int64(n)
	return n, err
}

// readSnapshot reads a snapshot to its end and checks it. visit, if not nil, gets
// each record that this version can decode; what it is given may be believed only
// once readSnapshot has returned nil.
func readSnapshot(ctx context.Context, in io.Reader, visit func(state.Key, *crdt.Record) error, wait *term.Progress) (summary, error) {
	count := &countingReader{in: in}
	r, err := snapshot.NewReader(count)
	if err != nil {
		return summary{}, err
	}
	h := r.Header()
	info := summary{
		Cluster: h.Cluster, Node: h.Node, Replica: fmt.Sprintf("%x", h.Replica[:]), UID: h.UID,
		Taken: h.Taken, Version: h.Version, Sealed: len(h.Keys) > 0,
	}
	kinds := map[string]*kindSummary{}
	told := time.Now()
	for {
		name, encoded, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			return summary{}, err
		}
		if time.Since(told) > progressInterval {
			told = time.Now()
			wait.Update("%d records, %s so far", r.Totals().Records, term.FormatBytes(count.n))
		}
		key := state.Key(name)
		rec, err := crdt.Decode(encoded)
		if err != nil || key.Validate() != nil {
			if len(info.Unreadable) < maxUnreadable {
				info.Unreadable = append(info.Unreadable, name)
			}
			continue
		}
		info.Objects += kindOf(kinds, key).add(rec, len(name)+len(encoded))
		if visit != nil {
			if err := visit(key, rec); err != nil {
				return summary{}, err
			}
		}
	}
	for _, resource := range slices.Sorted(maps.Keys(kinds)) {
		info.Kinds = append(info.Kinds, *kinds[resource])
	}
	sum := r.Sum()
	info.Records, info.Bytes, info.FileBytes = r.Totals().Records, r.Totals().Bytes, count.n
	info.SHA256, info.Checksum = fmt.Sprintf("%x", sum[:]), "ok"
	return info, nil
}

// progressInterval is the pace at which progress is told.
const progressInterval = 2 * time.Second

func kindOf(kinds map[string]*kindSummary, key state.Key) *kindSummary {
	k := kinds[key.Resource()]
	if k == nil {
		k = &kindSummary{Resource: key.Resource(), Internal: key.Internal()}
		kinds[key.Resource()] = k
	}
	return k
}

// add counts a record and returns how many objects of users are in it.
func (k *kindSummary) add(rec *crdt.Record, size int) int {
	k.Bytes += uint64(size)
	for _, o := range rec.Objects {
		if o.Dead != nil {
			k.Deleted++
		}
	}
	if rec.Live() == nil {
		return 0
	}
	k.Objects++
	if k.Internal || state.OfMachines(k.Resource) {
		return 0
	}
	return 1
}

func printSummary(w io.Writer, i summary) {
	term.Fprintf(w, "Cluster:   %s\n", cmp.Or(i.Cluster, "unknown"))
	term.Fprintf(w, "Node:      %s, replica %.8s\n", cmp.Or(i.Node, "unknown"), i.Replica)
	term.Fprintf(w, "Taken:     %s by that node's clock, with %s\n", cmp.Or(i.Taken, "unknown"), cmp.Or(i.Version, "an unknown version"))
	term.Fprintf(w, "Holds:     %s, %s; %s, %s in memory\n", term.Plural(i.Objects, "object"), term.Plural(int(i.Records), "record"),
		term.FormatBytes(i.FileBytes), term.FormatBytes(int64(i.Bytes)))
	if i.Sealed {
		term.Fprintf(w, "Secrets:   encrypted; the snapshot contains the keys, encrypted for the nodes\n")
	}
	term.PrintWrapped(w, "Checksum:  ", i.Checksum+", SHA-256 "+i.SHA256)
	term.Fprintf(w, "\n")
	var rows [][]string
	for _, k := range i.Kinds {
		what := "yours"
		switch {
		case k.Internal:
			what = "holon's own"
		case state.OfMachines(k.Resource):
			what = "the nodes'"
		}
		rows = append(rows, []string{k.Resource, fmt.Sprint(k.Objects), fmt.Sprint(k.Deleted), term.FormatBytes(int64(k.Bytes)), what})
	}
	term.PrintTable(w, []string{"KIND", "OBJECTS", "DELETED", "SIZE", "WHOSE"}, rows)
	if len(i.Unreadable) > 0 {
		term.Fprintf(w, "\n%s cannot be read by this version of holon, such as %s\n", term.Plural(len(i.Unreadable), "record"), i.Unreadable[0])
	}
}

// openSnapshot opens a file, or stdin for -.
func (a *app) openSnapshot(file string) (io.Reader, func(), error) {
	if file == "-" {
		return a.In, func() {}, nil
	}
	f, err := os.Open(file)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot read the snapshot: %w", err)
	}
	return f, func() { f.Close() }, nil
}
