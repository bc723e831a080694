//go:build install

package install

import (
	"testing"

	"holon/testnet/testenv"
)

// Release 0.2.0 has written this node's unit and started its pod, and knows nothing of shutdowns.
func TestShutdownAfterAnUpdate(t *testing.T) {
	testenv.Need(t, testenv.Root, testenv.Isolation)
	const diary = `sudo holon exec deploy/diary -c writer -- sh -c 'while read line; do echo -n "$line "; done </diary/text'`
	m := boot(t, 1, "podman")
	m.importBusybox()
	released("921c3eb")(m)
	m.give("testnet/install/testdata/diary.yaml", "")
	m.run("sudo holon up --install --runtime podman; sudo holon apply -f diary.yaml; sudo holon rollout status deploy/diary")
	cluster{m}.install("new.deb")
	m.await("^started$", diary)
	m.await("holon-network-", "systemctl list-units --type=scope --state=running")

	for _, want := range []string{"^started preStop SIGTERM started$", "^(started preStop SIGTERM ){2}started$"} {
		m.run("sudo systemctl restart holon; sudo holon update") // which is no shutdown
		m.powerOff()
		m.powerOn()
		m.expect("^$", "sudo journalctl -b -1 | { grep -E 'timed out. Killing|with signal SIGKILL|ordering cycle' || true; }")
		m.await("started$", diary)
		m.expect(want, diary)
	}
	t.Log(m.run("sudo journalctl -b -1 -u holon | tail"))

	m.run("sudo holon uninstall --yes; sudo dpkg --purge holon")
	m.awaitNoNode()
	m.expect("^$", "sudo find /etc /usr /var/lib /run -xdev -iname '*holon*'")
}
