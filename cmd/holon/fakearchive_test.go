package main

import (
	"archive/tar"
	"context"
	"fmt"
	"io"
	"time"

	"holon/crdt/state"
	"holon/node/api"
	"holon/node/api/cache"
)

// ExportVolume has one file in every claim. The name of the claim says what else happens.
func (f *fakeNode) ExportVolume(_ context.Context, r api.ArchiveRequest, archive io.Writer, note func(api.ArchiveNote)) (api.ArchiveNote, error) {
	if r.Claim == "none" {
		return api.ArchiveNote{}, api.ErrNotFound
	}
	first, last := api.ArchiveNote{Node: "n2"}, api.ArchiveNote{Node: "n2", Done: true, Entries: 1, Bytes: 6}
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
		return last, fmt.Errorf("%w: a file shrank", api.ErrStays)
	}
	return last, w.Close()
}

// ImportVolume counts the entries of an archive, and waits for the claim as a node does.
func (f *fakeNode) ImportVolume(ctx context.Context, r api.ArchiveRequest, archive io.Reader, note func(api.ArchiveNote)) (last api.ArchiveNote, err error) {
	if !r.Await && !r.Replace {
		return last, fmt.Errorf("%w: it has data", api.ErrStays)
	}
	if last = (api.ArchiveNote{Node: r.Node, Done: true}); r.Replace {
		last.Node, last.Replaced = "n1", "n1/pvc-1"
	}
	note(api.ArchiveNote{Node: last.Node})
	for in := tar.NewReader(archive); err == nil; {
		var h *tar.Header
		if h, err = in.Next(); err == nil {
			last.Entries, last.Bytes = last.Entries+1, last.Bytes+h.Size
		}
	}
	if err != io.EOF {
		return last, fmt.Errorf("%w: nothing was imported: %v", api.ErrInvalid, err)
	}
	note(api.ArchiveNote{Staged: true})
	for ; ctx.Err() == nil; time.Sleep(time.Millisecond) {
		if _, ok := f.cache.Get(cache.Key{Resource: state.Claims, Namespace: r.Namespace, Name: r.Claim}); ok {
			break
		}
	}
	return last, ctx.Err()
}
