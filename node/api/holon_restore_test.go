package api

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	"holon/crdt/state/valid"
	"holon/node/api/holonv1"
)

// restoring is a backend of the cluster "own" that has every backup which it is asked for.
type restoring struct{ *memory }

func (restoring) OwnCluster() string { return "own" }
func (restoring) FindBackup(context.Context, string, string, holonv1.BackupChoice) (holonv1.RestorePoint, error) {
	return holonv1.RestorePoint{}, nil
}
func (restoring) RestoreVolume(context.Context, string, string, valid.BackupRef) error { return nil }
func (restoring) RestoreFiles(_ context.Context, _ valid.BackupRef, path string, w io.Writer) error {
	if path == "missing" {
		return errors.New("no such file in the backup")
	}
	_, err := io.WriteString(w, "files")
	return err
}
func (restoring) PlanRecovery(context.Context, holonv1.RecoveryRequest, func(string)) (holonv1.Recovery, error) {
	return holonv1.Recovery{}, nil
}

func serveRestores(t *testing.T) *fixture {
	return serve(t, func(c *Config) { c.Backend = restoring{c.Backend.(*memory)} })
}

func backupOf(cluster, namespace string) string {
	return "nas/" + cluster + "/" + namespace + "/db/uid/" + strings.Repeat("ab", 32)
}

func claimWith(name, metadata, spec string) string {
	return `{"apiVersion":"v1","kind":"PersistentVolumeClaim","metadata":{"name":"` + name + `"` + metadata + `},
		"spec":{"accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"1Gi"}}` + spec + `}}`
}

func asksFor(ref string) string { return `,"annotations":{"holon.dev/restore-from":"` + ref + `"}` }

const claimsPath = "/api/v1/namespaces/default/persistentvolumeclaims"

func TestABackupIsRestoredOnlyForWhoMayReadIt(t *testing.T) {
	f := serveRestores(t)
	f.do("POST", "/api/v1/namespaces", `{"metadata":{"name":"bank"}}`).want(t, 201)
	f.bind("default", "ed", "edit", "ed")
	f.bind("default", "vi", "view", "vi")
	ed, vi := f.as("ed"), f.as("vi")
	const inPlace, files = holonPath + "restores/persistentvolumeclaims/default/db", holonPath + "restores/files/default/db?ref="
	everyWay := func(name, ref string, allowed bool) {
		t.Helper()
		ok, created := 403, 403
		if allowed {
			ok, created = 200, 201
		}
		f.doWith(ed, "POST", claimsPath, claimWith(name, asksFor(ref), "")).want(t, created)
		f.doWith(ed, "PATCH", claimsPath+"/"+name+"-applied?fieldManager=m", claimWith(name+"-applied", asksFor(ref), ""), applyType).want(t, created)
		f.doWith(ed, "POST", inPlace, `{"ref":"`+ref+`"}`).want(t, ok)
		f.doWith(ed, "GET", files+ref, "").want(t, ok)
	}
	everyWay("a", backupOf("own", "default"), true)
	everyWay("b", backupOf("own", "bank"), false)
	everyWay("c", backupOf("other", "default"), false)
	f.doWith(ed, "GET", inPlace, "").want(t, 200)
	f.doWith(ed, "GET", inPlace+"?cluster=other", "").want(t, 403, "recoveries")
	f.doWith(ed, "GET", holonPath+"restores/persistentvolumeclaims/bank/db", "").want(t, 403)
	f.doWith(ed, "POST", holonPath+"recoveries", `{"namespace":"default"}`).want(t, 403)
	f.doWith(vi, "GET", files+backupOf("own", "default"), "").want(t, 403)

	f.bind("bank", "ed", "edit", "ed")
	everyWay("b", backupOf("own", "bank"), true)
	f.do("POST", claimsPath, claimWith("c", asksFor(backupOf("other", "default")), "")).want(t, 201)
}

func TestWhatAClaimMayBeFilledFrom(t *testing.T) {
	f := serveRestores(t)
	const snapshot = `"apiGroup":"snapshot.storage.k8s.io","kind":"VolumeSnapshot","name":"s"`
	f.do("POST", claimsPath, claimWith("a", "", `,"dataSource":{`+snapshot+`}`)).want(t, 201)
	for spec, why := range map[string]string{
		`,"dataSourceRef":{` + snapshot + `,"namespace":"bank"}`:    "in the claim's namespace",
		`,"dataSource":{"kind":"PersistentVolumeClaim","name":"a"}`: "only a VolumeSnapshot",
		`,"volumeName":"mine","dataSource":{` + snapshot + `}`:      "into a new volume",
	} {
		f.do("POST", claimsPath, claimWith("b", "", spec)).want(t, 422, why)
	}
	f.do("POST", claimsPath, claimWith("b", asksFor(backupOf("own", "..")), "")).want(t, 422, "TARGET/CLUSTER")
	f.do("PATCH", claimsPath+"/a", `{"metadata":{"name":"a"`+asksFor(backupOf("own", "bank"))+`}}`, "Content-Type: application/merge-patch+json").
		want(t, 422, "only a new claim")
	f.do("POST", "/apis/apps/v1/namespaces/default/statefulsets", `{"metadata":{"name":"db"},"spec":{"selector":{"matchLabels":{"app":"db"}},
		"volumeClaimTemplates":[`+claimWith("data", asksFor(backupOf("own", "bank")), "")+`],
		"template":{"metadata":{"labels":{"app":"db"}},"spec":{"containers":[{"name":"db","image":"db"}]}}}}`).want(t, 422, "a template cannot name a backup")
	f.do("GET", holonPath+"restores/files/default/db?path=missing&ref="+backupOf("own", "default"), "").want(t, 422, "no such file")
}
