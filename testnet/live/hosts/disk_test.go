package hosts

import (
	"context"
	"strings"
	"testing"

	"holon/testnet/testenv"
)

// The kernel may write a block back at any moment, so one cut need not lose it.
func TestAPowerCutDropsWhatIsNotSynced(t *testing.T) {
	testenv.Need(t, namespaceHosts, CheckDisks)
	f, err := New(t.Context(), Config{Dir: t.TempDir(), Hosts: 1, Disk: 64 << 20})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := f.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	h := f.Hosts[0]
	run := func(script string) string {
		t.Helper()
		out, err := h.Enter(t.Context(), "", "sh", "-ec", `cd "$0"; `+script, h.DataDir())
		if err != nil {
			t.Fatal(err)
		}
		return strings.Join(strings.Fields(out), " ")
	}
	for try := 1; ; try++ {
		run(`rm -f made; echo old >synced; echo old >unsynced; sync synced unsynced .
			echo new | dd of=synced conv=notrunc,fdatasync; echo new | dd of=unsynced conv=notrunc; echo new >made`)
		if err := Blackout(t.Context(), h); err != nil {
			t.Fatal(err)
		}
		if err := h.PowerOn(t.Context()); err != nil {
			t.Fatal(err)
		}
		got := run("cat synced unsynced; cat made || echo gone")
		if got == "new old gone" {
			return
		}
		if !strings.HasPrefix(got, "new ") || try == 3 {
			t.Fatalf("a synced write, an unsynced one and a new file read %q after a power cut", got)
		}
	}
}
