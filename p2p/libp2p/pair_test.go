package libp2p

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"

	"holon/p2p/pairing"
)

// waiting is a new machine that shows a code.
func waiting(ctx context.Context, t *testing.T, code pairing.Code) (netip.AddrPort, func() (string, error)) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	var token string
	serving.Go(func() { token, err = servePairing(ctx, l, code, pairing.Applicant{Key: make([]byte, 32), Name: "new"}) })
	t.Cleanup(serving.Wait)
	return netip.MustParseAddrPort(l.Addr().String()), func() (string, error) { serving.Wait(); return token, err }
}

func search(t *testing.T, code pairing.Code, addrs ...netip.AddrPort) (*Paired, error) {
	s := &pairSearch{code: code, stop: func() {}}
	for _, addr := range addrs {
		s.try(t.Context(), addr)
	}
	return s.result()
}

func TestPairingReachesOnlyTheMachineWithTheCode(t *testing.T) {
	expired := errors.New("expired")
	ctx, expire := context.WithCancelCause(t.Context())
	defer expire(nil)
	other, otherGot := waiting(ctx, t, pairing.Code{1})
	ours, ourGot := waiting(ctx, t, pairing.Code{2})
	if _, err := search(t, pairing.Code{3}, other, ours); err == nil || !strings.Contains(err.Error(), "another code") {
		t.Errorf("with a typo: %v", err)
	}
	p, err := search(t, pairing.Code{2}, other, ours)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	p.Send("token")
	if token, err := ourGot(); token != "token" {
		t.Errorf("the machine with the code got %q, %v", token, err)
	}
	expire(expired)
	if token, err := otherGot(); !errors.Is(err, expired) {
		t.Errorf("the other one got %q, %v", token, err)
	}
}

func TestPairingBoundsGuessesOnBothSides(t *testing.T) {
	right, wrong := pairing.Code{1}, pairing.Code{2}
	addr, got := waiting(t.Context(), t, right)
	var others []netip.AddrPort
	for range pairing.GuessesMax {
		other, _ := waiting(t.Context(), t, wrong)
		others = append(others, other)
	}
	if _, err := search(t, right, append(others, addr)...); !errors.Is(err, ErrTooManyGuesses) {
		t.Fatalf("the member goes on: %v", err)
	}
	for range pairing.GuessesMax {
		search(t, wrong, addr)
	}
	if _, err := search(t, right, addr); err == nil {
		t.Fatal("the code still works")
	}
	if _, err := got(); !errors.Is(err, ErrTooManyGuesses) {
		t.Errorf("the new machine says %v", err)
	}
}

func TestPairingStaysOnTheLink(t *testing.T) {
	var own []net.Addr
	for _, text := range []string{"127.0.0.1/8", "::1/128", "192.0.2.7/24", "169.254.7.1/16", "fe80::1/64"} {
		_, subnet, _ := net.ParseCIDR(text)
		own = append(own, subnet)
	}
	for ip, want := range map[string]bool{
		"127.0.0.1": false, "::1": false, "203.0.113.9": false, "fe80::2": false, cloudMetadata.String(): false,
		"192.0.2.8": true, "169.254.7.2": true,
	} {
		if onLink(net.ParseIP(ip), own) != want {
			t.Errorf("%s is on the link: %v", ip, !want)
		}
	}
}
