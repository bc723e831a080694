package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// backups compares holon's writer of restic's format with restic. Both run as
// processes of their own, from the page cache into a directory.
func backups(ctx context.Context, b *bench) error {
	for _, v := range []volume{{"Go's own files", copyGo, editSome}, {"a SQLite database", b.fillSQLite, updateSQLite}} {
		if err := withDir(func(dir string) error { return b.twoBackups(ctx, dir, v) }); err != nil {
			return err
		}
	}
	for _, once := range []func(context.Context, string) error{b.largeBackup, b.tenfoldBackup} {
		if err := withDir(func(dir string) error { return once(ctx, dir) }); err != nil {
			return err
		}
	}
	return nil
}

// A volume is something to back up, and what happens to it until the second backup.
type volume struct {
	name         string
	fill, change func(ctx context.Context, dir string) error
}

func (b *bench) twoBackups(ctx context.Context, dir string, v volume) error {
	for i, prepare := range []func(context.Context, string) error{v.fill, v.change} {
		if err := prepare(ctx, filepath.Join(dir, "volume")); err != nil {
			return err
		}
		ours, theirs, err := b.backUpWithBoth(ctx, dir)
		if err != nil {
			return err
		}
		what := fmt.Sprintf("%s, %s backup: ", v.name, []string{"first", "second"}[i])
		b.figure("backup", what+"processor time", "s", "restic", atMost("<= 1.0x", 1)).add(ours.cpu, theirs.cpu)
		b.figure("backup", what+"added", "MiB", "restic", atMost("<= 1.0x", 1)).add(ours.added, theirs.added)
		b.figure("backup", what+"time", "s", "restic", goal{}).add(ours.wall, theirs.wall)
	}
	return nil
}

func (b *bench) largeBackup(ctx context.Context, dir string) error {
	// Half of the files are cut by position, and half by content.
	gigabytes := b.scaled(10, 1)
	if err := writeFiles(filepath.Join(dir, "volume"), gigabytes*4, func(i int) int { return 256<<20 + i%2 }); err != nil {
		return err
	}
	ours, theirs, err := b.backUpWithBoth(ctx, dir)
	if err != nil {
		return err
	}
	what := fmt.Sprintf("%d GiB, first backup: ", gigabytes)
	b.figure("backup", what+"peak memory", "MiB", "", b.atFullSize(atMost("<= 64 MiB", 64))).add(ours.peak, 0)
	b.figure("backup", "- beside restic", "MiB", "restic", goal{}).add(ours.peak, theirs.peak)
	b.figure("backup", what+"processor time", "s", "restic", atMost("<= 1.0x", 1)).add(ours.cpu, theirs.cpu)
	b.figure("backup", what+"added", "MiB", "restic", atMost("<= 1.0x", 1)).add(ours.added, theirs.added)
	return nil
}

func (b *bench) tenfoldBackup(ctx context.Context, dir string) error {
	few := b.scaled(20_000, 2000)
	var ours, theirs [2]backupCost
	for i, files := range []int{few, 10 * few} {
		dir := filepath.Join(dir, fmt.Sprint(files))
		err := writeFiles(filepath.Join(dir, "volume"), files, func(int) int { return 1000 })
		if err == nil {
			ours[i], theirs[i], err = b.backUpWithBoth(ctx, dir)
		}
		if err != nil {
			return err
		}
	}
	what, base, tenfold := fmt.Sprintf("%d small files: ", 10*few), fmt.Sprintf("holon, %d files", few), atMost("<= 10x", 10)
	b.figure("backup", what+"processor time", "s", base, tenfold).add(ours[1].cpu, ours[0].cpu)
	b.figure("backup", what+"processor time", "s", "restic", atMost("<= 1.0x", 1)).add(ours[1].cpu, theirs[1].cpu)
	b.figure("backup", what+"time", "s", base, tenfold).add(ours[1].wall, ours[0].wall)
	b.figure("backup", what+"peak memory", "MiB", base, tenfold).add(ours[1].peak, ours[0].peak)
	b.figure("backup", what+"peak memory", "MiB", "restic", goal{}).add(ours[1].peak, theirs[1].peak)
	return nil
}

// backupCost is in seconds and MiB.
type backupCost struct{ cpu, wall, added, peak float64 }

// backUpWithBoth backs up dir/volume into a repository for each.
func (b *bench) backUpWithBoth(ctx context.Context, dir string) (ours, theirs backupCost, err error) {
	in := func(name string) string { return filepath.Join(dir, name) }
	command := func(program string, args ...string) *exec.Cmd {
		cmd := exec.CommandContext(ctx, program, args...)
		cmd.Dir, cmd.Env = in("volume"), []string{"RESTIC_PASSWORD=bench", "RESTIC_CACHE_DIR=" + in("cache")}
		return cmd
	}
	measure := filepath.Join(filepath.Dir(b.holon), "backup-measure")
	if _, err := os.Stat(in("restic")); errors.Is(err, fs.ErrNotExist) {
		// restic gets a repository that holon has made, so that both have the same
		// cuts, and the same cost of opening the key, which restic would tune to 0.5 s.
		if _, err := output(command(measure, in("restic"))); err != nil {
			return ours, theirs, err
		}
		if err := os.CopyFS(in("holon"), os.DirFS(in("restic"))); err != nil {
			return ours, theirs, err
		}
	}
	// holon reads a file again if it is younger than two seconds. Writing back would disturb both.
	if _, err := output(command("sync", "--file-system", ".")); err != nil {
		return ours, theirs, err
	}
	if err := sleep(ctx, 2*time.Second); err != nil {
		return ours, theirs, err
	}
	if ours, err = costOf(command(measure, in("holon"), "."), in("holon")); err == nil {
		theirs, err = costOf(command("restic", "--quiet", "--repo", in("restic"), "backup", "."), in("restic"))
	}
	return ours, theirs, err
}

func costOf(cmd *exec.Cmd, repository string) (c backupCost, err error) {
	if err := walkFiles(repository, func(info os.FileInfo) { c.added -= mebibytesOf(info) }); err != nil {
		return c, err
	}
	var problem bytes.Buffer
	cmd.Stderr = &problem
	began := time.Now()
	if err := cmd.Start(); err != nil {
		return c, err
	}
	done := make(chan error)
	go func() { done <- cmd.Wait() }()
	// The peak in a child's rusage is at least that of its parent, so it is read while the child lives.
	for running := true; running; {
		select {
		case err = <-done:
			running = false
		case <-time.After(10 * time.Millisecond):
			scan(fmt.Sprintf("/proc/%d/status", cmd.Process.Pid), func(name, value string) {
				var kib float64
				if _, err := fmt.Sscan(value, &kib); name == "VmHWM" && err == nil {
					c.peak = kib / 1024
				}
			})
		}
	}
	if err != nil {
		return c, fmt.Errorf("%s: %w: %s", cmd, err, &problem)
	}
	c.wall, c.cpu = time.Since(began).Seconds(), (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
	err = walkFiles(repository, func(info os.FileInfo) { c.added += mebibytesOf(info) })
	return c, err
}

func mebibytesOf(info os.FileInfo) float64 {
	return float64(info.Size()) / (1 << 20)
}

func copyGo(ctx context.Context, dir string) error {
	root, err := output(exec.CommandContext(ctx, "go", "env", "GOROOT"))
	if err != nil {
		return err
	}
	return os.CopyFS(dir, os.DirFS(strings.TrimSpace(root)))
}

// editSome puts a line before every hundredth file.
func editSome(_ context.Context, dir string) error {
	files := 0
	return filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		if files++; files%100 != 0 {
			return nil
		}
		text, err := os.ReadFile(path)
		return errors.Join(err, os.WriteFile(path, append([]byte("// edited\n"), text...), 0o644))
	})
}

func inSQLite(ctx context.Context, dir, script string) error {
	const program = "import sqlite3, sys; sqlite3.connect(sys.argv[1]).executescript(sys.argv[2])"
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	_, err := output(exec.CommandContext(ctx, "python3", "-c", program, filepath.Join(dir, "shop.db"), script))
	return err
}

func (b *bench) fillSQLite(ctx context.Context, dir string) error {
	return inSQLite(ctx, dir, fmt.Sprintf(`create table orders (id integer primary key, customer, token, note);
		with recursive n(i) as (select 1 union all select i+1 from n where i < %d)
		insert into orders select i, abs(random()) %% 50000, hex(randomblob(16)), printf('order %%d is paid, and will be sent to its customer', i) from n`,
		b.scaled(2_000_000, 200_000)))
}

func updateSQLite(ctx context.Context, dir string) error {
	return inSQLite(ctx, dir, "update orders set token = hex(randomblob(16)) where id in (select id from orders order by random() limit 200)")
}

// writeFiles makes files in directories of a thousand. A quarter of their content is random, and the rest compresses.
func writeFiles(dir string, files int, size func(i int) int) error {
	random, block := rand.NewChaCha8([32]byte{}), bytes.Repeat([]byte("text"), 1<<18)
	for i := range files {
		path := filepath.Join(dir, fmt.Sprint(i/1000), fmt.Sprint(i))
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return err
		}
		f, err := os.Create(path)
		if err != nil {
			return err
		}
		for left := size(i); left > 0 && err == nil; left -= len(block) {
			part := block[:min(left, len(block))]
			for at := 0; at < len(part); at += 1024 {
				_, _ = random.Read(block[at : at+256]) // never fails
			}
			_, err = f.Write(part)
		}
		if err := errors.Join(err, f.Close()); err != nil {
			return err
		}
	}
	return nil
}
