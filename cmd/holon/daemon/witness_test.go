package daemon

import (
	"errors"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"

	"holon/cmd/holon/term"
	"holon/runtime"
)

func TestAWitnessHasNoRuntime(t *testing.T) {
	o, err := configured(t, "witness: yes", "--data-dir", t.TempDir())
	must(t, err)
	d := &daemon{options: *o, out: io.Discard, log: slog.New(slog.DiscardHandler)}
	must(t, d.chooseRuntime(t.Context()))
	must(t, d.openNetwork(t.Context()))
	if h := d.hostFacts(); !h.Witness || h.Allocatable.Pods != 0 || h.NetworkError != "" || d.network != nil {
		t.Errorf("its host is %+v, its network %v", h, d.network)
	}
	if d.runtime.EnsurePod(t.Context(), runtime.Spec{}) == nil || d.runtime.VolumeStore().Create(t.Context(), "pvc-1") == nil {
		t.Error("it takes a pod or a volume")
	}
	if files, err := os.ReadDir(o.dataDir); len(files) > 0 || err != nil {
		t.Errorf("it has written %v: %v", files, err)
	}
}

func TestWhatCannotBeAWitness(t *testing.T) {
	for _, flag := range []string{"--runtime=podman", "--device=/dev/null"} {
		if _, err := configured(t, "", "--witness", flag); !errors.As(err, new(term.UsageError)) {
			t.Errorf("with %s: %v", flag, err)
		}
	}
	for _, has := range []string{podmanPod, podmanVolume, processPod, processVolume} {
		d := &daemon{options: options{witness: true, runtime: "auto", dataDir: dataDirWith(t, has)}, out: io.Discard}
		if err := d.chooseRuntime(t.Context()); !errors.As(err, new(term.PermanentError)) || !strings.Contains(err.Error(), "--witness") {
			t.Errorf("with %s: %v", has, err)
		}
	}
}

func TestTheUnitOfAWitness(t *testing.T) {
	o, err := configured(t, "", "--install", "--witness")
	must(t, err)
	if args, err := o.serviceArgs(); err != nil || !slices.Contains(args, "--witness") {
		t.Errorf("its arguments are %q: %v", args, err)
	}
}
