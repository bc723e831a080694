package explain

import (
	"strings"
	"testing"

	"holon/node/api/holonv1"
)

func TestMembersThatShareAForwardAreNamed(t *testing.T) {
	said := sharedForwards([]holonv1.MemberInfo{
		{Name: "n1", Advertised: advertisedServer("https://192.168.1.2:6443", "2001:db8::1")},
		{Name: "n2", Advertised: advertisedServer("https://192.168.1.3:6444", "2001:db8::1")},
		{Name: "n3", Advertised: advertisedServer("https://192.168.1.4:6443", "2001:db8::1")},
		{Name: "n4", Advertised: advertisedServer("https://192.168.1.5:6443", "")},
		{Name: "n5", Advertised: advertisedServer("https://192.168.1.6:6443", "")},
		{Name: "n6", Advertised: advertisedServer("", "2001:db8::1")},
	})
	if len(said) != 1 || !strings.HasPrefix(said[0], "n1 and n3 both advertise https://[2001:db8::1]:6443,") {
		t.Errorf("%q", said)
	}
}
