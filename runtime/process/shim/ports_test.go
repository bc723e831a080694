package shim

import (
	"net/netip"
	"testing"
)

func TestParseProcAddress(t *testing.T) {
	for in, want := range map[string]string{
		"0100007F:1F90":                         "127.0.0.1:8080",
		"00000000:0050":                         "0.0.0.0:80",
		"0000000000000000FFFF00000100007F:0016": "127.0.0.1:22",
		"00000000000000000000000001000000:0016": "[::1]:22",
	} {
		got, ok := parseProcAddress(in)
		if !ok || netip.AddrPortFrom(got.Addr().Unmap(), got.Port()).String() != want {
			t.Errorf("%s: %v, want %s", in, got, want)
		}
	}
	for _, in := range []string{"", "x", "0100007F", "01:99999", "zz00007F:1F90"} {
		if got, ok := parseProcAddress(in); ok {
			t.Errorf("%q is read as %v", in, got)
		}
	}
}
