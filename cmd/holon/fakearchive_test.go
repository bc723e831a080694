package main

import (
	"archive/tar"
	"context"
	"fmt"
	"io"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
)

// ExportVolume has one file in every claim. The name of the claim says what else happens.
func (f *fakeNode) ExportVolume(_ context.Context, r holonv1.ArchiveRequest, archive io.Writer, note func(holonv1.ArchiveNote)) (holonv1.ArchiveNote, error) {
	if r.Claim == "none" {
		return holonv1.ArchiveNote{}, holonv1.ErrNotFound
	}
	first, last := holonv1.ArchiveNote{Node: "n2"}, holonv1.ArchiveNote{Node: "n2", Done: true, Entries: 1, Bytes: 6}
	if r.Claim == "busy" {
		first.Pods = []string{"pod db-0"}
	}
	if r.Claim == "busy" || r.Claim == "started" {
		last.Pods = []string{"pod db-0"}
	}
	note(first)
	w := tar.NewWriter(archive)
	_ = w.WriteHeader(&tar.Header{Name: "./greeting", Mode: 0o600, Size: last.Bytes})
	_, _ = io.WriteString(w, "hello\n")
	if _ = w.Flush(); r.Claim == "broken" {
		return last, fmt.Errorf("%w: a file shrank", holonv1.ErrStays)
	}
	return last, w.Close()
}

// ImportVolume counts the entries of an archive, and waits for the claim as a node does.
func (f *fakeNode) ImportVolume(ctx context.Context, r holonv1.ArchiveRequest, archive io.Reader, note func(holonv1.ArchiveNote)) (last holonv1.ArchiveNote, err error) {
	if !r.Await && !r.Replace {
		return last, fmt.Errorf("%w: it has data", holonv1.ErrStays)
	}
	if last = (holonv1.ArchiveNote{Node: r.Node, Done: true}); r.Replace {
		last.Node, last.Replaced = "n1", "n1/pvc-1"
	}
	note(holonv1.ArchiveNote{Node: last.Node})
	for in := tar.NewReader(archive); err == nil; {
		var h *tar.Header
		if h, err = in.Next(); err == nil {
			last.Entries, last.Bytes = last.Entries+1, last.Bytes+h.Size
		}
	}
	if err != io.EOF {
		return last, fmt.Errorf("%w: nothing was imported: %v", holonv1.ErrInvalid, err)
	}
	note(holonv1.ArchiveNote{Staged: true})
	for ; ctx.Err() == nil; time.Sleep(time.Millisecond) {
		if _, ok := f.cache.Get(cache.Key{Resource: state.Claims, Namespace: r.Namespace, Name: r.Claim}); ok {
			break
		}
	}
	return last, ctx.Err()
}
