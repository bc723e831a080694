package audit

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holon/node/api/holonv1"
	"holon/testnet/golden"
)

func testLog(dir string) *Log { return newLog(dir, "n1", time.Now, slog.New(slog.DiscardHandler)) }

func (l *Log) wantOf(t *testing.T, user string, count int) []holonv1.AuditEntry {
	t.Helper()
	found, err := l.find(t.Context(), holonv1.AuditQuery{User: user, Limit: holonv1.AuditLimitMax})
	if err != nil || len(found) != count {
		t.Fatalf("%d entries of %s, want %d: %v", len(found), user, count, err)
	}
	return found
}

func TestAFloodPushesOutOnlyItsOwnEntries(t *testing.T) {
	dir := t.TempDir()
	l := testLog(dir)
	l.Audit(holonv1.AuditEntry{User: "ann", Verb: "delete"})
	for i := range keptMax/accountMax + 8 { // accounts that are full
		for _, name := range []string{fmt.Sprint("flood", i), fmt.Sprint("flood", i, older)} {
			if err := errors.Join(os.WriteFile(filepath.Join(dir, name), nil, 0o600), os.Truncate(filepath.Join(dir, name), fileMax)); err != nil {
				t.Fatal(err)
			}
		}
	}
	for i := range 12 {
		l.Audit(holonv1.AuditEntry{User: fmt.Sprint("system:serviceaccount:shop:", i), Verb: "patch", Name: strings.Repeat("x", fileMax/3)})
		l.flush()
	}
	files, _ := os.ReadDir(dir)
	total := int64(0)
	for _, file := range files {
		info, _ := file.Info()
		total += info.Size()
	}
	if l = testLog(dir); total > keptMax {
		t.Errorf("the record has %d bytes", total)
	}
	l.wantOf(t, "ann", 1)
	l.wantOf(t, "system:serviceaccount:shop:0", 0)
}

func TestEntriesWaitForADiskThatFails(t *testing.T) {
	parent := filepath.Join(t.TempDir(), "missing")
	l := testLog(filepath.Join(parent, dir))
	l.Audit(holonv1.AuditEntry{User: "ann", Verb: "delete"})
	for range pendingMax + 3 {
		l.Audit(holonv1.AuditEntry{User: "bob", Verb: "patch"})
	}
	l.flush()
	l.wantOf(t, "ann", 1)
	if err := os.Mkdir(parent, 0o700); err != nil {
		t.Fatal(err)
	}
	l.flush()
	l.Audit(holonv1.AuditEntry{User: "bob", Verb: "patch"})
	l.flush()
	l = testLog(l.dir)
	l.wantOf(t, "ann", 1)
	if last := l.wantOf(t, "bob", holonv1.AuditLimitMax)[holonv1.AuditLimitMax-1]; last.Missed != 3 {
		t.Errorf("the last entry counts %d that are missing", last.Missed)
	}
}

func TestGolden(t *testing.T) {
	golden.Check(t, golden.Format{
		Name: "audit.v1",
		Make: func(t *testing.T) []byte {
			l, e := testLog(t.TempDir()), holonv1.AuditEntry{
				Time: time.Unix(1e9, 0).UTC(), Node: "n1", User: "ann", By: "admin", Source: "192.0.2.1", Agent: "kubectl/v1", Verb: "patch", Resource: "deployments.apps",
				Subresource: "scale", Namespace: "shop", Name: "web", Code: 200, Changed: []string{"spec.replicas"}, Notes: []string{"a note"}, Missed: 2,
			}
			if err := l.store("a", []holonv1.AuditEntry{e}); err != nil {
				t.Fatal(err)
			}
			data, _ := os.ReadFile(filepath.Join(l.dir, "a"))
			return data
		},
		Read: func(data []byte) (string, error) { return fmt.Sprintf("%+v\n", decodeEntries(data)), nil },
	})
}

func FuzzEntries(f *testing.F) {
	f.Add([]byte(`{"verb": "get", "ti`))
	f.Fuzz(func(t *testing.T, torn []byte) {
		if entries := decodeEntries(append(torn, "\n{\"verb\": \"last\"}"...)); len(entries) == 0 || entries[len(entries)-1].Verb != "last" {
			t.Errorf("the entry after %q is lost", torn)
		}
	})
}
