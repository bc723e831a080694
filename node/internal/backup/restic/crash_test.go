package restic

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"holon/node/internal/backup/target"
)

var errCrash = errors.New("the power is gone")

// versions are what a small volume holds over time. They share a file, so that a prune has to rewrite a pack.
var versions = []map[string]string{
	{"kept": string(noise(1, 3000)), "changes": string(noise(2, 3000))},
	{"kept": string(noise(1, 3000)), "changes": string(noise(3, 3000))},
	{"kept": string(noise(1, 3000)), "changes": string(noise(4, 3000)), "new": "x"},
}

// life makes a repository, backs up each version and prunes after the last. It
// returns the version of the last backup that was reported complete, or -1.
func life(t *testing.T, at target.Target, dir string) (reported int, err error) {
	ctx, reported := t.Context(), -1
	os.Remove(filepath.Join(dir, "new"))
	r, err := Init(ctx, at, options)
	for i := 0; i < len(versions) && err == nil; i++ {
		write := func() {
			for name, text := range versions[i] {
				must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
			}
		}
		if i == 0 {
			write()
		}
		if _, err = backUp(ctx, r, dir, Meta{Tags: []string{strconv.Itoa(i)}}, write); err == nil {
			reported = i
		}
	}
	if err == nil {
		err = keepLast(ctx, r, 1)
	}
	return reported, err
}

// audit is invariant D6: the reported backup and every other one that is listed
// can be restored, and nothing that the crash left is in the way of the next.
func audit(ctx context.Context, m *memory, reported int) error {
	r, err := Init(ctx, m, options)
	if err != nil {
		return err
	}
	all, err := r.Snapshots(ctx)
	if err != nil {
		return err
	}
	found := reported < 0
	for _, s := range all {
		version, _ := strconv.Atoi(s.Tags[0])
		if files, err := contents(ctx, r, s.ID); err != nil || !maps.Equal(files, versions[version]) {
			return errors.Join(fmt.Errorf("version %d does not come back", version), err)
		}
		found = found || version == reported
	}
	if !found {
		return fmt.Errorf("version %d was reported, and is gone", reported)
	}
	if _, err := r.Check(ctx, nil); err != nil {
		return err
	}
	err = errors.Join(failure(r.SaveFiles(ctx, Meta{}, streams(versions[0]))), keepLast(ctx, r, 1), failure(r.Check(ctx, nil)))
	if locks := m.names("locks/"); err == nil && len(locks) > 0 {
		return fmt.Errorf("locks stay: %v", locks)
	}
	return err
}

// A bug changes the order in which requests reach the target.
type bug func(verb, name string, do func() error) error

// crashEverywhere lets the writer die before and after each request, and returns the first violation.
func crashEverywhere(t *testing.T, plant func() bug) error {
	dir := t.TempDir()
	for crashAt := 0; ; crashAt++ {
		m, moment, planted := newMemory(), 0, plant()
		alive := func() bool { moment++; return moment <= crashAt }
		m.hook = func(verb, name string, do func() error) error {
			return planted(verb, name, func() error {
				if !alive() {
					return errCrash
				}
				if verb == "list" || verb == "read" { // a crash after it is one before the next
					return do()
				}
				if err := do(); alive() {
					return err
				}
				return errCrash
			})
		}
		reported, err := life(t, m, dir)
		if err != nil && !errors.Is(err, errCrash) {
			t.Fatalf("crash %d: %v", crashAt, err)
		}
		m.hook = nil
		if err := audit(t.Context(), m, reported); err != nil {
			return fmt.Errorf("crash %d: %w", crashAt, err)
		}
		if moment <= crashAt {
			t.Logf("%d crashes", crashAt)
			return nil
		}
	}
}

func TestABackupSurvivesACrashAtEveryRequest(t *testing.T) {
	t.Parallel()
	must(t, crashEverywhere(t, func() bug { return func(_, _ string, do func() error) error { return do() } }))
}

// late holds the writing of files in one directory back until a file in another has been written.
func late(held, until string) func() bug {
	return func() bug {
		var waiting []func() error
		return func(verb, name string, do func() error) error {
			if verb == "put" && strings.HasPrefix(name, held) {
				waiting = append(waiting, do)
				return nil
			}
			err := do()
			for ; verb == "put" && strings.HasPrefix(name, until) && len(waiting) > 0; waiting = waiting[1:] {
				err = errors.Join(err, waiting[0]())
			}
			return err
		}
	}
}

func TestPlantedBugsAreCaught(t *testing.T) {
	t.Parallel()
	for name, plant := range map[string]func() bug{"snapshot before index": late("index/", "snapshots/"), "snapshot before packs": late("data/", "snapshots/")} {
		err := crashEverywhere(t, plant)
		if t.Logf("%s: %v", name, err); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s went unnoticed", name)
		}
	}
}

const victimVariable = "HOLON_TEST_VICTIM"

// victim is a process that backs up, says so, prunes, and prints how much memory it used.
func victim(repo, dir, round string) int {
	ctx := context.Background()
	fmt.Println("begun")
	r, err := Init(ctx, target.Dir(repo), options)
	if err == nil {
		_, err = backUp(ctx, r, dir, Meta{Tags: []string{round}}, nil)
	}
	if err == nil {
		fmt.Println("reported")
		err = keepLast(ctx, r, 2)
	}
	if err != nil {
		fmt.Println(err)
		return 1
	}
	status, _ := os.ReadFile("/proc/self/status") // rusage would count the parent's memory too
	fmt.Printf("%s", status)
	return 0
}

// runVictim kills the process some time after it has begun, unless it is done by then.
func runVictim(t *testing.T, repo, dir string, round int, after time.Duration) (reported, killed bool, took time.Duration) {
	cmd := exec.Command(got(os.Executable())(t), dir, strconv.Itoa(round))
	cmd.Env = append(os.Environ(), victimVariable+"="+repo)
	stdout := got(cmd.StdoutPipe())(t)
	must(t, cmd.Start(), failure(stdout.Read(make([]byte, 1))))
	began := time.Now()
	defer time.AfterFunc(after, func() { cmd.Process.Kill() }).Stop()
	var out bytes.Buffer
	out.ReadFrom(stdout)
	if err := cmd.Wait(); err != nil && cmd.ProcessState.Exited() {
		t.Fatalf("round %d: %v: %s", round, err, &out)
	}
	return strings.Contains(out.String(), "reported"), !cmd.ProcessState.Exited(), time.Since(began)
}

func TestKillsAtRandomMoments(t *testing.T) {
	t.Parallel()
	wanted := 3
	if long {
		wanted = 100
	}
	repo, dir := t.TempDir(), sample(t)
	restic, listings := resticAt(repo), map[string][]string{"0": listing(t, dir)}
	_, _, usual := runVictim(t, repo, dir, 0, time.Hour)
	r, lastReported, inPrune := got(Open(t.Context(), target.Dir(repo), options))(t), "0", 0
	for round, kills := 1, 0; kills < wanted; round++ {
		change(t, dir, round)
		listings[strconv.Itoa(round)] = listing(t, dir)
		reported, killed, took := runVictim(t, repo, dir, round, rand.N(usual))
		if reported {
			lastReported = strconv.Itoa(round)
		}
		if !killed {
			usual = took
			continue
		}
		if kills, usual = kills+1, usual+usual/10; reported {
			inPrune++
		}
		restic.run(t, "--no-lock", "check", "--read-data")
		all := got(r.Snapshots(t.Context()))(t)
		i := slices.IndexFunc(all, func(s Snapshot) bool { return s.Tags[0] == lastReported })
		if i < 0 {
			t.Fatalf("round %d: the backup of round %s is gone", round, lastReported)
		}
		for _, s := range all[i:] {
			restic.wantRestored(t, s.ID, listings[s.Tags[0]])
		}
	}
	t.Logf("%d kills, %d of them after the backup and before the end of its prune", wanted, inPrune)
	// One undisturbed run clears every lock, so that restic can take its own.
	runVictim(t, repo, dir, 0, time.Hour)
	restic.run(t, "check", "--read-data")
}
