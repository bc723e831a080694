package audit

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"holon/node/api/holonv1"
)

func refused(e *holonv1.AuditEntry) bool { return e.Code >= http.StatusBadRequest }

// selects also takes a deletion of all objects of a kind for one of each.
func selects(q *holonv1.AuditQuery, now time.Time, e *holonv1.AuditEntry) bool {
	is := func(wanted string, has ...string) bool { return wanted == "" || slices.Contains(has, wanted) }
	return is(q.User, e.User, e.By) && is(q.Resource, e.Resource) && is(q.Namespace, e.Namespace) && (is(q.Name, e.Name) || e.Verb == "deletecollection") &&
		(!q.Refused || refused(e)) && (q.Since == 0 || now.Sub(e.Time) <= q.Since)
}

// newest sorts entries by time, and keeps the last.
func newest(entries []holonv1.AuditEntry, limit int) []holonv1.AuditEntry {
	slices.SortStableFunc(entries, func(a, b holonv1.AuditEntry) int { return a.Time.Compare(b.Time) })
	return append([]holonv1.AuditEntry{}, entries[max(len(entries)-limit, 0):]...)
}

// decodeEntries passes over lines that are torn.
func decodeEntries(lines []byte) (entries []holonv1.AuditEntry) {
	for line := range bytes.Lines(lines) {
		var e holonv1.AuditEntry
		if json.Unmarshal(line, &e) == nil && e.Verb != "" {
			entries = append(entries, e)
		}
	}
	return entries
}

// find reads this node's record, a file at a time.
func (l *Log) find(ctx context.Context, q holonv1.AuditQuery) (found []holonv1.AuditEntry, err error) {
	l.disk.Lock()
	defer l.disk.Unlock()
	now, limit := l.now(), min(max(q.Limit, 1), holonv1.AuditLimitMax)
	add := func(entries []holonv1.AuditEntry) {
		for i := range entries {
			if selects(&q, now, &entries[i]) {
				found = append(found, entries[i])
			}
		}
		found = newest(found, limit)
	}
	files, err := os.ReadDir(l.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, file := range slices.Backward(files) { // the older file of an account first
		lines, err := os.ReadFile(filepath.Join(l.dir, file.Name()))
		if err = errors.Join(err, ctx.Err()); err != nil {
			return nil, err
		}
		add(decodeEntries(lines))
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, entries := range l.pending {
		add(entries)
	}
	return found, nil
}
