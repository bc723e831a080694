package main

import (
	"context"
	"errors"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
)

// The places of a fake node: one whose URL has "gone" cannot be reached, and one with "used" has backups whose
// password is "right". An SFTP server has another key once the ConfigMap new-key exists. A claim named "broken" fails.
// A place with "lost", "full" or "versions" in its URL says so.

func (f *fakeNode) LocateBackups(_ context.Context, url string) (holonv1.BackupPlace, error) {
	words := strings.FieldsFunc(url, func(r rune) bool { return strings.ContainsRune(":/@", r) })
	if len(words) < 3 {
		return holonv1.BackupPlace{}, errors.New("that is no URL")
	}
	place := holonv1.BackupPlace{URL: strings.TrimSuffix(url, "/"), Name: words[1]}
	if words[0] != "dir" {
		place.Name = words[2]
	}
	if words[0] == "sftp" {
		place.HostKey, place.Fingerprint = "ssh-ed25519 OLD", "SHA256:old"
		if _, changed := f.cache.Get(cache.Key{Resource: "configmaps", Namespace: "default", Name: "new-key"}); changed {
			place.HostKey, place.Fingerprint = "ssh-ed25519 NEW", "SHA256:new"
		}
	}
	return place, nil
}

func (f *fakeNode) ProbeBackups(_ context.Context, access holonv1.BackupAccess) (holonv1.BackupProbe, error) {
	if strings.Contains(access.URL, "gone") {
		return holonv1.BackupProbe{}, errors.New("the target does not answer")
	}
	used := strings.Contains(access.URL, "used")
	return holonv1.BackupProbe{
		Used: used, WrongPassword: used && string(access.Secret[state.BackupPassword]) != "right",
		Lost: strings.Contains(access.URL, "lost"), Full: strings.Contains(access.URL, "full"), Versioned: strings.Contains(access.URL, "versions"),
	}, nil
}

func (f *fakeNode) CheckBackups(_ context.Context, check holonv1.BackupCheck, report func(holonv1.BackupChecked)) error {
	result := holonv1.BackupChecked{Namespace: check.Namespace, Claim: check.Claim, Read: 1024, Total: 2048}
	report(result)
	result.Read, result.Ended, result.Backups = 2048, true, 2
	if check.ForgetDamaged {
		result.Forgotten = 1
	} else if check.Claim == "broken" {
		result.Problem = "a pack has changed"
	}
	report(result)
	return nil
}

func (f *fakeNode) BackupProgress(context.Context, string) (holonv1.BackupProgress, error) {
	return holonv1.BackupProgress{}, nil
}

func fakeBackup(target, claim string) state.BackupState {
	if claim == "broken" {
		return state.BackupState{Phase: state.BackupFailed, Message: "the disk is full"}
	}
	b := &state.Backup{ID: "0123456789abcdef", Time: metav1.Now(), Target: target, Cluster: "c1", ClaimUID: "u1", Node: "used", Bytes: 4096, Added: 1024}
	if claim != "" {
		b.PausedMillis = 40
	}
	return state.BackupState{Phase: state.BackupCurrent, LastGood: b}
}

// backUp is the status of a BackupTarget or a VolumeSnapshot whose backups take no time.
func (f *fakeNode) backUp(resource string, value map[string]any) (map[string]any, error) {
	if resource == state.VolumeSnapshots {
		var s state.VolumeSnapshot
		if err := kinds.IntoGo(value, &s); err != nil {
			return nil, err
		}
		b := fakeBackup(s.Spec.Class, s.Spec.Source.Claim)
		if s.Status = (state.VolumeSnapshotStatus{ReadyToUse: b.LastGood != nil, Backup: b.LastGood}); b.LastGood == nil {
			s.Status.Error = &state.VolumeSnapshotError{Message: b.Message}
		}
		return state.Unstructured(&s.Status)
	}
	var t state.BackupTarget
	if err := kinds.IntoGo(value, &t); err != nil {
		return nil, err
	}
	outcome := func(claim string) state.BackupState {
		if t.Annotations[state.BackupRequest] == "" {
			return state.BackupState{Phase: state.BackupPending}
		}
		return fakeBackup(t.Name, claim)
	}
	t.Status = state.BackupTargetStatus{Objects: outcome("")}
	t.Status.Objects.Request = t.Annotations[state.BackupRequest]
	claims, _ := f.cache.List(state.Claims, "")
	for _, c := range claims {
		s := outcome(c.Name)
		if c.Name == "cache" {
			s = state.BackupState{Phase: state.BackupExcluded}
		}
		t.Status.Claims = append(t.Status.Claims, state.ClaimBackup{Namespace: c.Namespace, Name: c.Name, BackupState: s})
	}
	return state.Unstructured(&t.Status)
}
