package agent

import (
	"encoding/json"
	"errors"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"strings"

	"holon/node/network"
	"holon/node/network/internal/lan"
	"holon/node/network/nft"
	"holon/node/network/route"
)

// claim is what an agent notes beside its socket before it changes the host's network, so that the changes can be
// undone if it is killed. It need not survive a power cut, since they do not.
type claim struct {
	Range netip.Prefix // of Services
	Pods  bool         // it may have the pod network too
}

func claimFile(socket string) string {
	return strings.TrimSuffix(socket, filepath.Ext(socket)) + ".claim"
}

func readClaim(socket string) (c claim, ok bool) {
	text, err := os.ReadFile(claimFile(socket))
	ok = err == nil && json.Unmarshal(text, &c) == nil && c.Range.IsValid()
	return c, ok
}

// ClaimsPodNetwork reports whether the last agent of a socket may have set up this host's pod network.
func ClaimsPodNetwork(socket string) bool {
	c, ok := readClaim(socket)
	return ok && c.Pods
}

// noteClaim records a place, after giving back another range that an earlier agent had.
func noteClaim(socket string, place network.Place) error {
	if was, ok := readClaim(socket); ok && was.Range != place.Local {
		if err := was.releaseRange(socket); err != nil {
			return err
		}
	}
	text, err := json.Marshal(claim{Range: place.Local, Pods: place.Local == place.Range})
	if err != nil {
		return err
	}
	return os.WriteFile(claimFile(socket), text, 0o600)
}

// removeLeftovers undoes what the last agent of a socket has not undone itself.
func removeLeftovers(socket string) error {
	c, ok := readClaim(socket)
	if !ok {
		return nil
	}
	err := c.releaseRange(socket)
	if c.Pods {
		err = errors.Join(err, unlessTaken(podNetwork, socket, func() error { return errors.Join(removeOverlay(), lan.RemoveAll()) }))
	}
	if err != nil {
		return err
	}
	if err := os.Remove(claimFile(socket)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (c claim) releaseRange(socket string) error {
	return unlessTaken(c.Range.String(), socket, func() error {
		return errors.Join(nft.RemoveServices(c.Range), nft.RemoveLasting(c.Range), nft.RemoveDoors(c.Range), nft.RemovePolicies(c.Range), nft.RemovePublic(c.Range),
			nft.Pause(c.Range, nil), route.Release(c.Range))
	})
}

// unlessTaken removes something unless another node of this host has it by now.
func unlessTaken(what, socket string, remove func() error) error {
	if mark, err := own(what, socket); err == nil {
		defer disown(&mark)
		return remove()
	}
	return nil
}
