package restic

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/internal/backup/target"
	"holon/node/internal/backup/target/targettest"
	"holon/testnet/testenv"
)

// change alters a sample in the ways that programs do.
func change(t testing.TB, dir string, round int) {
	at := func(path string) string { return filepath.Join(dir, path) }
	must(t, writeAt(at("db"), int64(round%16)<<16, noise(100+round, 8192)), writeAt(at("big"), int64(round%4)<<20, noise(200+round, 1<<20+round)),
		os.RemoveAll(at(fmt.Sprint("new", round-1))), os.WriteFile(at(fmt.Sprint("new", round)), noise(300+round, 300_001), 0o644))
}

func TestResticReadsWhatHolonWrote(t *testing.T) {
	for name, start := range map[string]func(*testing.T) (target.Target, program){
		"dir": func(t *testing.T) (target.Target, program) {
			dir := t.TempDir()
			return target.Dir(dir), resticAt(dir)
		},
		"sftp": func(t *testing.T) (target.Target, program) {
			u, c, dir := targettest.SFTP(t)
			return got(target.Open(u, c, nil))(t), resticAt(dir)
		},
		"s3": func(t *testing.T) (target.Target, program) {
			u, c, _ := targettest.S3(t)
			return got(target.Open(u, c, nil))(t), resticAt(u.String(), "AWS_ACCESS_KEY_ID="+c.AccessKeyID, "AWS_SECRET_ACCESS_KEY="+c.SecretAccessKey)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			at, restic := start(t)
			defer at.Close()
			ctx, dir := t.Context(), sample(t)
			r := got(Init(ctx, at, options))(t)
			first, before := save(t, r, dir), listing(t, dir)
			restic.wantRestored(t, first.ID, before)

			second := got(backUp(ctx, r, dir, Meta{Tags: []string{"claim=a/b"}, Manifest: []byte("kind: x")}, func() { change(t, dir, 1) }))(t)
			must(t, keepLast(ctx, r, 1))
			if out := restic.run(t, "check", "--read-data"); strings.Contains(out, "non-critical") {
				t.Errorf("restic has remarks:\n%s", out)
			}
			restic.wantRestored(t, second.ID, listing(t, dir))
			wantRestored(t, r, second.ID, listing(t, dir))
			got(r.Check(ctx, nil))(t)
			if out := restic.run(t, "snapshots"); !strings.Contains(out, "claim=a/b") || strings.Contains(out, annexPrefix) {
				t.Errorf("restic lists:\n%s", out)
			}
		})
	}
}

func TestHolonReadsWhatResticChanged(t *testing.T) {
	testenv.Need(t, testenv.Root) // without it, restic stores the host's owners, and holon those that a rootless container sees
	t.Parallel()
	ctx, dir, repo := t.Context(), sample(t), t.TempDir()
	r, restic := got(Init(ctx, target.Dir(repo), options))(t), resticAt(repo)
	first := save(t, r, dir)
	change(t, dir, 1)
	untagged := got(backUp(ctx, r, dir, Meta{Manifest: []byte("kind: x")}, nil))(t)
	ours := listing(t, dir)

	// Tagging rewrites the snapshot, and this prune the packs.
	restic.run(t, "forget", first.ID, "--prune", "--max-unused", "0")
	restic.run(t, "tag", "--add", "kept")
	all := got(r.Snapshots(ctx))(t)
	if len(all) != 1 || string(all[0].Manifest) != "kind: x" || all[0].Writer != options.Writer {
		t.Fatalf("snapshots: %+v", all)
	}
	wantRestored(t, r, got(r.Successor(ctx, untagged.ID))(t).ID, ours)

	change(t, dir, 2)
	backup := restic.command("backup", ".")
	backup.Dir = dir
	if out, err := backup.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	theirs, foreign, into := listing(t, dir), got(r.Snapshots(ctx))(t)[1], t.TempDir()
	got(r.Restore(ctx, foreign.ID, into, RestoreOptions{}))(t)
	wantLines(t, listing(t, into)[1:], theirs[1:])

	// holon goes on beside it, and neither forgets it nor prunes its data.
	wantError(t, r.Forget(ctx, all[0].ID, foreign.ID), nil, "did not write")
	change(t, dir, 3)
	last := save(t, r, dir)
	must(t, r.Forget(ctx, all[0].ID), failure(r.Prune(ctx)))
	restic.run(t, "check", "--read-data")
	restic.wantRestored(t, foreign.ID, theirs)
	wantRestored(t, r, last.ID, listing(t, dir))
}

func TestHolonUsesARepositoryOfRestics(t *testing.T) {
	testenv.Need(t, testenv.Hours) // restic's own key takes seconds to open
	repo, dir := t.TempDir(), sample(t)
	resticAt(repo).run(t, "init")
	s := save(t, got(Init(t.Context(), target.Dir(repo), options))(t), dir)
	resticAt(repo).run(t, "check", "--read-data")
	resticAt(repo).wantRestored(t, s.ID, listing(t, dir))
}

func TestResticRespectsHolonsLock(t *testing.T) {
	testenv.Need(t, testenv.Program("restic"))
	t.Parallel()
	repo := t.TempDir()
	b := got(got(Init(t.Context(), target.Dir(repo), options))(t).Begin(t.Context(), t.TempDir(), BackupOptions{}))(t)
	defer b.Close()
	if out, err := resticAt(repo).command("prune").CombinedOutput(); err == nil || !bytes.Contains(out, []byte("already locked")) {
		t.Errorf("restic prune during a backup: %v\n%s", err, out)
	}
}

func TestRetentionIsRestics(t *testing.T) {
	t.Parallel()
	ctx, repo := t.Context(), t.TempDir()
	r, at := got(Init(ctx, target.Dir(repo), options))(t), time.Date(2023, 12, 20, 22, 0, 0, 0, time.UTC)
	for i := range 30 {
		at = at.Add(time.Duration((30-i)*(30-i)) * 41 * time.Minute)
		got(r.SaveFiles(ctx, Meta{Time: at}, nil))(t)
	}
	var groups []struct{ Remove []struct{ ID string } }
	must(t, json.Unmarshal([]byte(resticAt(repo).run(t, "forget", "--json", "--dry-run", "-l", "2", "-H", "3", "-d", "4", "-w", "5", "-m", "6", "-y", "2")), &groups))
	var ours, theirs []string
	all := got(r.Snapshots(ctx))(t)
	times := make([]time.Time, len(all))
	for i := range all {
		times[i] = all[i].Time
	}
	for i, expired := range (state.Retention{Last: 2, Hourly: 3, Daily: 4, Weekly: 5, Monthly: 6, Yearly: 2}).Expired(times, time.UTC) {
		if expired {
			ours = append(ours, all[i].ID)
		}
	}
	for _, s := range groups[0].Remove {
		theirs = append([]string{s.ID}, theirs...)
	}
	if wantLines(t, ours, theirs); len(ours) == 0 {
		t.Error("nothing has expired")
	}
}
