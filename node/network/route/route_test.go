package route

import (
	"net"
	"net/netip"
	"os"
	"strings"
	"testing"

	"holon/testnet/testenv"
)

func TestMain(m *testing.M) {
	testenv.Isolate()
	os.Exit(m.Run())
}

func TestClaim(t *testing.T) {
	testenv.Need(t, testenv.Isolation)
	within := netip.MustParsePrefix("250.9.0.0/24") // nobody has addresses of this class
	t.Cleanup(func() { _ = Release(within) })
	listen := func() error {
		l, err := net.Listen("tcp", "250.9.0.7:0")
		if err == nil {
			err = l.Close()
		}
		return err
	}
	if listen() == nil {
		t.Fatal("the range is this host's own already")
	}
	for range 2 { // the second time it is there
		if err := Claim(within); err != nil {
			t.Fatal(err)
		}
	}
	if err := listen(); err != nil {
		t.Error(err)
	}
	for range 2 {
		if err := Release(within); err != nil {
			t.Fatal(err)
		}
	}
	if listen() == nil {
		t.Error("the range is still this host's own")
	}
}

// Who has an address in the range would be out of reach, so it is refused by name.
func TestClaimRefusesATakenRange(t *testing.T) {
	testenv.Need(t, testenv.Time, testenv.Isolation, testenv.Program("ip"))
	if err := testenv.Script("ip link add lan up type veth peer name wire; ip address add 192.0.2.10/24 dev lan")(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = testenv.Script("ip link del lan")() })
	if err := Claim(netip.MustParsePrefix("192.0.2.0/24")); err == nil || !strings.Contains(err.Error(), "range of Services") {
		t.Errorf("192.0.2.10 is taken: %v", err)
	}
}
