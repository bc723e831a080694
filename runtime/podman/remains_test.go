//go:build remote

package podman

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"holon/runtime"
)

// Podman removes a container's layer, then its entry in the storage, and then its record. A power cut in between leaves one
// that Podman lists as created or exited.
func TestAPodRunsAgainThatWasHalfRemoved(t *testing.T) {
	cfg, s := startOwnService(t)
	conf := testConfig(t, "remains", "n1")
	conf.URL, conf.Dir = s.URL, filepath.Join(cfg.Dir, "volumes")
	r, err := New(t.Context(), conf)
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	check(err)
	defer r.Close()
	var specs []runtime.Spec
	var cgroups litter             // which a real reboot would take
	entryGone := map[string]bool{} // by container
	for _, name := range []string{"created-layer", "created-entry", "exited-layer", "exited-entry", "infra-layer", "infra-entry"} {
		spec := runtime.Spec{ID: runtime.RunID(strings.ReplaceAll(name, "-", "")), Name: name, Containers: []runtime.Container{{Name: "main", Image: testImage, Command: []string{"/bin/sleep", "999"}}}}
		first := spec
		if strings.HasPrefix(name, "created") { // one that cannot start stays so
			first.Containers = []runtime.Container{{Name: "main", Image: testImage, Command: []string{"/missing"}}}
		}
		if err := r.EnsurePod(t.Context(), first); runtime.KindOf(err) != runtime.BadCommand {
			check(err)
		}
		v, err := r.view(t.Context(), spec.ID)
		check(err)
		cgroups.add("/libpod_parent/" + v.pod)
		victim := v.newest("main")
		if strings.HasPrefix(name, "infra") {
			victim = v.infra
		}
		specs, entryGone[victim.ID] = append(specs, spec), strings.HasSuffix(name, "entry")
	}
	check(s.run(t.Context(), "pod", "stop", "--all", "--time", "0"))
	check(errors.Join(s.Stop(t.Context()), os.Remove(s.path("tmp/alive")), os.RemoveAll(s.path("tmp/locks"))))
	cgroups.sweepAll()
	check(halfRemove(s.path(storageName), entryGone))
	_, err = StartService(context.Background(), cfg)
	check(err)
	await(t, r, "the service is back", func() bool { _, err := r.Info(t.Context()); return err == nil })

	for _, spec := range specs {
		for range 2 { // as a node does
			if now, _ := status(t, r, spec.ID); len(now.Containers) > 0 && now.Containers[0].State == runtime.Exited {
				err = r.StartContainer(t.Context(), spec, "main", now.Containers[0].Attempt+1)
			} else {
				err = r.EnsurePod(t.Context(), spec)
			}
		}
		if now, _ := status(t, r, spec.ID); len(now.Containers) == 0 || now.Containers[0].State != runtime.Running {
			t.Errorf("%s does not run: %v", spec.Name, err)
		}
	}
}

// halfRemove removes the layers of some containers from a storage, and the entries of those that are true.
func halfRemove(storage string, entryGone map[string]bool) error {
	files, _ := filepath.Glob(filepath.Join(storage, "*-containers", "containers.json"))
	if len(files) != 1 {
		return fmt.Errorf("the lists of containers are %q", files)
	}
	var entries []map[string]any
	text, err := os.ReadFile(files[0])
	err = errors.Join(err, json.Unmarshal(text, &entries))
	entries = slices.DeleteFunc(entries, func(entry map[string]any) bool {
		gone, hit := entryGone[entry["id"].(string)]
		if hit {
			err = errors.Join(err, os.RemoveAll(filepath.Join(storage, "overlay", entry["layer"].(string))))
		}
		return gone
	})
	text, _ = json.Marshal(entries)
	return errors.Join(err, os.WriteFile(files[0], text, 0o600))
}
