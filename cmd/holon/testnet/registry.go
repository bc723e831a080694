package testnet

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"holon/cmd/holon/local"
)

// registry lists the testnets of this user: which one was started last, and
// which addresses are taken, also by testnets whose nodes are down right now.
type registry struct {
	Last     string          `json:"last,omitempty"`
	Testnets []registryEntry `json:"testnets"`
}

type registryEntry struct {
	Dir   string `json:"dir"`
	Octet int    `json:"octet"`
}

// Second octets that testnets use: 127.77.0.0/16 and on.
const (
	firstOctet = 77
	lastOctet  = 176
)

// nodesTried is how many addresses have to be free even for a small testnet. One of 0.3.0 or earlier has no holder, and its first
// nodes may be down.
const nodesTried = 16

func stateDir() string { return local.UserDir("XDG_STATE_HOME", ".local/state") }

func registryFile() string { return filepath.Join(stateDir(), "testnets.json") }

// readRegistry drops testnets that are gone.
func readRegistry() (registry, error) {
	var r registry
	err := local.ReadJSON(registryFile(), &r)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return r, err
	}
	var there []registryEntry
	last := ""
	for _, e := range r.Testnets {
		if _, err := os.Stat(filepath.Join(e.Dir, stateFileName)); err != nil {
			continue
		}
		there = append(there, e)
		if e.Dir == r.Last {
			last = r.Last
		}
	}
	if last == "" && len(there) > 0 {
		last = there[len(there)-1].Dir
	}
	return registry{last, there}, nil
}

// Last is the directory of the testnet that was started last.
func Last() (string, error) {
	r, err := readRegistry()
	if err != nil {
		return "", err
	}
	if r.Last == "" {
		return "", errors.New("there is no testnet; start one with 'holon testnet up'")
	}
	return r.Last, nil
}

// registryLockTimeout bounds the wait for another `up`, which holds the registry
// only while it tries addresses.
const registryLockTimeout = 15 * time.Second

// changeRegistry runs fn while no other process can change the registry.
func (t *commands) changeRegistry(ctx context.Context, fn func(*registry) error) error {
	if err := os.MkdirAll(stateDir(), 0o700); err != nil {
		return err
	}
	file := registryFile() + ".lock"
	wait := t.StartProgress("waiting for another 'holon testnet up' to choose its addresses (%s)", file)
	unlock, err := local.Lock(ctx, file, registryLockTimeout)
	wait.Stop()
	if errors.Is(err, local.ErrLocked) {
		return fmt.Errorf("%s is still locked after %v: %w", file, registryLockTimeout, err)
	}
	if err != nil {
		return err
	}
	defer unlock()
	r, err := readRegistry()
	if err != nil {
		return err
	}
	if err := fn(&r); err != nil {
		return err
	}
	return local.WriteJSON(registryFile(), r)
}

// freeOctet finds addresses that no other testnet of this user has recorded and
// that nobody holds or listens on, and reserves them.
func (r *registry) freeOctet(nodes int) (octet int, reserved *os.File, err error) {
	taken := map[int]bool{}
	for _, e := range r.Testnets {
		taken[e.Octet] = true
	}
	busy := errors.New("all are taken")
	for octet := firstOctet; octet <= lastOctet; octet++ {
		if taken[octet] {
			continue
		}
		if reserved, busy = reserve(octet, max(nodes, nodesTried)); busy == nil {
			return octet, reserved, nil
		}
	}
	return 0, nil, fmt.Errorf("no loopback addresses are free for another testnet (%w); take one down with 'holon testnet down --dir D'", busy)
}
