package backup

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core"
	"holon/node/internal/backup/vault"
	"holon/testnet/testenv"
)

// A shell carries out the orders of one job after another for a site, and keeps the records that the core would.
type shell struct {
	*site
	saver     *Saver
	volume    string
	unmounted error
	had       []state.BackupOutcome
}

func newShell(t *testing.T) *shell {
	testenv.Need(t, testenv.FullSpeed) // each job derives a key
	s := &shell{site: newSite(t), volume: t.TempDir()}
	s.saver = NewSaver(SaverConfig{
		Node: "n1", Cluster: "ours", DataDir: t.TempDir(), DiskFree: func(string) (uint64, error) { return 1 << 30, nil },
		Open:    func(name string, _ *state.BackupTargetSpec) (*vault.Vault, error) { return s.OpenTarget(name) },
		Mounted: func(context.Context, string, string) error { return s.unmounted },
	})
	s.must(os.WriteFile(s.volume+"/file", []byte("precious"), 0o600))
	return s
}

func testClaim(n byte) *state.Claim {
	return &state.Claim{Key: state.MakeKey(state.Claims, "shop", "data"), Namespace: "shop", Name: "data", UID: crdt.UID{n}, Object: map[string]any{}}
}

// job stops at the first failure, and returns the last answer.
func (s *shell) job(claim *state.Claim, orders ...core.BackupOrder) (a core.BackupAnswer) {
	open := &session{cfg: &s.saver.cfg, meter: &s.saver.meter}
	defer open.close()
	for _, o := range orders {
		o.Claim, o.Dir, o.Had, o.Time = claim, s.volume, s.had, time.Now()
		if a = s.saver.perform(s.t.Context(), queued{o, s.t.Context()}, open); a.Failure != "" {
			return a
		} else if a.Backup != nil {
			s.had = append([]state.BackupOutcome{{Good: a.Backup, Repository: a.Repository}}, s.had...)
		}
	}
	return a
}

// save backs a claim up. That must fail with some words, or succeed if there are none.
func (s *shell) save(claim *state.Claim, words string) {
	s.t.Helper()
	a := s.job(claim, core.BackupOrder{Kind: core.UploadBackup}, core.BackupOrder{Kind: core.CommitBackup})
	if (a.Failure == "") != (words == "") || !strings.Contains(a.Failure, words) {
		s.t.Fatalf("the backup says %q, want %q", a.Failure, words)
	}
}

func TestATargetThatHasLostItsBackupsIsRefused(t *testing.T) {
	s := newShell(t)
	keeper := state.BackupKeeper{Key: "volumesnapshots/shop/s", UID: crdt.UID{7}, Birth: crdt.Dot{Replica: crdt.ReplicaID{1}, Counter: 2}}
	kept := s.job(testClaim(1), core.BackupOrder{Kind: core.UploadBackup}, core.BackupOrder{Kind: core.CommitBackup, Keeper: &keeper}).Backup
	had, disk := s.had, s.dir

	s.dir = t.TempDir() // the mount point
	s.save(testClaim(1), "--anew")
	s.save(testClaim(2), "objects is missing")
	if a := s.job(nil, core.BackupOrder{Kind: core.SaveObjects}); !strings.Contains(a.Failure, "--anew") || len(s.files("*")) > 0 {
		t.Errorf("the objects say %q, and the mount point has %q", a.Failure, s.files("*"))
	}

	s.had = []state.BackupOutcome{{Good: &state.Backup{Cluster: "before its restore", ClaimUID: kept.ClaimUID}}}
	s.save(testClaim(1), "")
	s.had = had
	s.save(testClaim(1), "is another repository")

	s.dir = disk
	s.save(testClaim(1), "")
	if a := s.job(testClaim(1), core.BackupOrder{Kind: core.ListBackups}); len(a.Listed) != 2 || len(a.Kept) != 1 || a.Kept[kept.ID] != keeper {
		t.Errorf("with the disk back: %+v", a)
	}
}

func TestAnUnmountedVolumeIsNotSaved(t *testing.T) {
	s := newShell(t)
	s.save(testClaim(1), "")
	s.unmounted = errors.New("not mounted")
	s.save(testClaim(1), "not mounted")
	s.unmounted, s.volume = nil, t.TempDir()
	s.save(testClaim(1), "is empty")
	s.must(os.Mkdir(s.volume+"/lost+found", 0o700))
	s.save(testClaim(1), "is empty")
	s.must(os.WriteFile(s.volume+"/.keep", nil, 0o600))
	s.save(testClaim(1), "")
}

func TestTheBackupsOfADeletedClaimAreReadBackAfterTheObjects(t *testing.T) {
	s := newShell(t)
	s.save(testClaim(1), "")
	for _, pack := range s.files("ours/volumes/shop/data/*/data/*/*") {
		s.must(os.Remove(pack))
	}
	round := func(r core.BackupReading) (found []state.BackupFinding) {
		for {
			a := s.job(nil, core.BackupOrder{Kind: core.ReadBackups, Reading: &r})
			if a.Failure != "" {
				t.Fatal(a.Failure)
			} else if a.Found != nil {
				found = append(found, *a.Found)
			}
			if r.From = a.Next; a.Next == "" {
				return found
			}
		}
	}
	found := round(core.BackupReading{Data: true})
	if len(found) != 1 || found[0].Name != "data" || !strings.Contains(found[0].Message, "data is missing from 1 of 1 backups") {
		t.Fatalf("found %+v", found)
	}
	s.must(os.RemoveAll(s.dir + "/ours/volumes"))
	if found := round(core.BackupReading{Damaged: found}); len(found) != 1 || found[0].Message != "" {
		t.Errorf("without its folder: %+v", found)
	}
}
