package api

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"holon/node/api/holonv1"
)

func (m *memory) LocateBackups(_ context.Context, url string) (holonv1.BackupPlace, error) {
	return holonv1.BackupPlace{URL: url}, nil
}

func (m *memory) ProbeBackups(_ context.Context, access holonv1.BackupAccess) (holonv1.BackupProbe, error) {
	if access.URL == "busy" {
		return holonv1.BackupProbe{}, holonv1.ErrBusy
	}
	return holonv1.BackupProbe{}, fmt.Errorf("%s is full", access.URL)
}

func (m *memory) CheckBackups(_ context.Context, check holonv1.BackupCheck, report func(holonv1.BackupChecked)) error {
	report(holonv1.BackupChecked{Claim: check.Claim, Ended: true})
	return errors.New("the target went away")
}

func (m *memory) BackupProgress(context.Context, string) (holonv1.BackupProgress, error) {
	return holonv1.BackupProgress{}, holonv1.ErrUnreachable
}

func TestBackupRoutes(t *testing.T) {
	f := serve(t)
	const path = holonPath + "backups/"
	f.do("POST", path+"locate", `{"url":"dir:n1:/b"}`).want(t, 200, `"url":"dir:n1:/b"`)
	f.do("POST", path+"probe", `{"url":"nas"}`).want(t, 422, `"message":"nas is full"`)
	f.do("POST", path+"probe", `{"url":"busy"}`).want(t, 429)
	f.do("POST", path+"probe", `{"secret":"text"}`).want(t, 400)
	f.do("POST", path+"check", `{"target":"nas","namespace":"shop","claim":"db"}`).want(t, 200, `"claim":"db"`, `{"error":"the target went away"}`)
	f.do("POST", path+"check", `{"target":"nas","claim":"db"}`).want(t, 400)
	f.do("GET", path+"progress/n2", "").want(t, 503)

	// Whoever administers every namespace still cannot make a node connect or write anywhere.
	f.do("POST", rbacPath+"clusterrolebindings", `{"metadata":{"name":"eve"},"roleRef":{"kind":"ClusterRole","name":"admin"},
		"subjects":[{"kind":"User","name":"eve"}]}`).want(t, 201)
	eve := f.as("eve")
	f.doWith(eve, "GET", "/api/v1/secrets", "").want(t, 200)
	for _, route := range []string{"backups/locate", "backups/probe", "backups/check", "backuptargets"} {
		f.doWith(eve, "POST", holonPath+route, `{}`).want(t, 403)
	}
}
