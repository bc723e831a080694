package daemon

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holon/cmd/holon/term"
	"holon/node"
	"holon/testnet/testenv"
)

// What the runtimes have in a data directory.
const (
	podmanVolume  = "podman/kept-volumes/pvc-1"
	podmanPod     = "podman/abc123"
	processVolume = "process/volumes/pvc-1"
	processPod    = "process/pods/abc123"
)

// dataDirWith is a data directory with a file in each of some directories.
func dataDirWith(t *testing.T, dirs ...string) string {
	t.Helper()
	data := t.TempDir()
	for _, dir := range dirs {
		must(t, os.MkdirAll(filepath.Join(data, dir), 0o700))
		must(t, os.WriteFile(filepath.Join(data, dir, "f"), []byte("of "+dir), 0o600))
	}
	return data
}

// TestTheRuntimeWithTheVolumesStays: no Podman answers here, as where it is slow at boot.
func TestTheRuntimeWithTheVolumesStays(t *testing.T) {
	for name, c := range map[string]struct {
		there      []string
		chosen     node.RuntimeChoice
		asked      string // --runtime
		want, says string // says is of an error where want is empty
	}{
		"nothing yet":                      {nil, node.RuntimeChoice{}, "auto", "process", "because podman does not work here"},
		"podman has volumes":               {[]string{podmanVolume}, node.RuntimeChoice{}, "auto", "podman", "it does not respond"},
		"podman has pods":                  {[]string{podmanPod}, node.RuntimeChoice{}, "auto", "podman", "it does not respond"},
		"podman was drained":               {nil, node.RuntimeChoice{Runtime: "podman"}, "auto", "podman", "'holon node runtime process'"},
		"process has volumes":              {[]string{processVolume}, node.RuntimeChoice{}, "auto", "process", "runtime: process, as before"},
		"process has nothing":              {nil, node.RuntimeChoice{Runtime: "process"}, "auto", "process", "because podman does not work here"},
		"volumes before pods":              {[]string{podmanVolume, processPod}, node.RuntimeChoice{}, "auto", "podman", "process also has 1 pod and 0 volumes of this node"},
		"both have volumes, one pods":      {[]string{podmanVolume, podmanPod, processVolume}, node.RuntimeChoice{}, "auto", "podman", "process also has 0 pods and 1 volume of this node"},
		"both have volumes":                {[]string{podmanVolume, processVolume}, node.RuntimeChoice{}, "auto", "", "it is unknown which are in use"},
		"both have volumes, one is named":  {[]string{podmanVolume, processVolume}, node.RuntimeChoice{}, "process", "process", "podman also has 0 pods and 1 volume of this node"},
		"both have volumes, one is chosen": {[]string{podmanVolume, processVolume}, node.RuntimeChoice{Runtime: "process"}, "auto", "process", "runtime: process, as before"},
		"another one is named":             {[]string{podmanVolume}, node.RuntimeChoice{}, "process", "", "switch for good and move the volumes: 'holon down', then 'holon node runtime process'"},
		"another one, and nothing to lose": {nil, node.RuntimeChoice{Runtime: "podman"}, "process", "process", ""},
		"a change that was broken off":     {[]string{podmanVolume}, node.RuntimeChoice{Runtime: "podman", Next: "process"}, "auto", "process", "runtime: process, as before"},
		"one that lacks the last word":     {[]string{processVolume}, node.RuntimeChoice{Runtime: "podman", Next: "process"}, "auto", "process", "runtime: process, as before"},
	} {
		t.Run(name, func(t *testing.T) {
			data := dataDirWith(t, c.there...)
			if c.chosen != (node.RuntimeChoice{}) {
				must(t, c.chosen.Save(data))
			}
			var words bytes.Buffer
			d := &daemon{log: slog.New(slog.DiscardHandler), out: &words, options: options{
				dataDir: data, runtime: c.asked, hostIP: "127.0.0.1", podmanURL: "unix://" + filepath.Join(data, "no.sock"),
			}}
			d.identity = node.Identity{Name: "n1", Cluster: "c"}
			err := d.chooseRuntime(t.Context())
			if err != nil && c.want == "podman" && strings.Contains(err.Error(), "built without Podman") {
				testenv.Need(t, testenv.That("the build tags that 'make test' sets", err))
			}
			if c.want == "" {
				if !errors.As(err, new(term.PermanentError)) || !strings.Contains(err.Error(), c.says) {
					t.Errorf("it says %v, want %q", err, c.says)
				}
				return
			}
			must(t, err)
			must(t, d.runtime.Close())
			kept, err := node.LoadRuntimeChoice(data)
			must(t, err)
			if d.options.runtime != c.want || kept.Runtime != c.want || kept.Next != "" || !strings.Contains(words.String(), c.says) {
				t.Errorf("it runs pods by %s, wrote down %+v and says %q; want %s and %q", d.options.runtime, kept, &words, c.want, c.says)
			}
			if c.chosen.Next != "" {
				text, err := os.ReadFile(filepath.Join(data, processVolume, "f"))
				if err != nil || string(text) != "of "+c.there[0] {
					t.Errorf("the volume is not where it belongs: %q, %v", text, err)
				}
			}
		})
	}
}

func TestTheRuntimeIsChangedWithItsVolumes(t *testing.T) {
	for name, c := range map[string]struct {
		there   []string
		to      string
		force   bool
		refused string
		says    string
	}{
		"to process":                {[]string{podmanVolume}, "process", false, "", "volumes moved: 1"},
		"to podman":                 {[]string{processVolume}, "podman", false, "", "volumes moved: 1"},
		"to itself":                 {[]string{processVolume}, "process", false, "", "nothing to change"},
		"pods run on":               {[]string{processVolume, processPod}, "podman", false, "process still has 1 pod of this node", ""},
		"and force ends none":       {[]string{processVolume, processPod}, "podman", true, "process still has 1 pod of this node", ""},
		"podman does not answer":    {[]string{podmanVolume, podmanPod}, "process", false, "use --force if none of them can still be running", ""},
		"podman is gone":            {[]string{podmanVolume, podmanPod}, "process", true, "", "volumes moved: 1"},
		"the other has volumes too": {[]string{podmanVolume, podmanPod, processVolume}, "process", true, "cannot be mixed", ""},
	} {
		t.Run(name, func(t *testing.T) {
			data := dataDirWith(t, c.there...)
			id, err := NewIdentity("n1", true)
			must(t, err)
			must(t, id.Save(data))
			var out bytes.Buffer
			r := runtimeChange{dataDir: data, podmanURL: "unix://" + filepath.Join(data, "no.sock"), to: c.to, force: c.force}
			err = r.change(t.Context(), &out)
			place := c.there[0]
			if c.refused != "" {
				if err == nil || !strings.Contains(err.Error(), c.refused) {
					t.Errorf("it says %v, want %q", err, c.refused)
				}
			} else {
				must(t, err)
				place = map[string]string{"podman": podmanVolume, "process": processVolume}[c.to]
			}
			if text, err := os.ReadFile(filepath.Join(data, place, "f")); err != nil || string(text) != "of "+c.there[0] {
				t.Errorf("the volume is not in %s: %q, %v", place, text, err)
			}
			if !strings.Contains(out.String(), c.says) {
				t.Errorf("it says %q, want %q", &out, c.says)
			}
		})
	}
}
