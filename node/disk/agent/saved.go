package agent

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"holon/internal/atomicfile"
	"holon/node/disk"
)

const savedVersion = 1

// saved is what a process was last told, which its successor obeys without a daemon. A value is never changed once it is in force.
type saved struct {
	Version int                   `json:"version"`
	Setup   *Setup                `json:"setup"`
	Port    uint16                `json:"port"` // at which it listens
	Orders  map[string]disk.Order `json:"orders"`
}

func decodeSaved(text []byte) (s saved, err error) {
	if err = json.Unmarshal(text, &s); err == nil && s.Version != savedVersion {
		err = fmt.Errorf("it is of version %d", s.Version)
	}
	return s, err
}

func loadSaved(d Dirs) (saved, error) {
	text, err := os.ReadFile(filepath.Join(d.Run, savedName))
	if errors.Is(err, fs.ErrNotExist) {
		return saved{Version: savedVersion}, nil
	} else if err != nil {
		return saved{}, err
	}
	return decodeSaved(text)
}

func (s saved) save(d Dirs) error {
	text, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return atomicfile.Write(filepath.Join(d.Run, savedName), text, atomicfile.Options{Keep: atomicfile.Volatile, Draft: savedName + ".new"})
}

// with puts orders in. A daemon that has just started may not have heard of a peer yet, which keeps the address and key that it had.
func (s saved) with(orders []disk.Order) saved {
	known := map[string]disk.Peer{}
	for _, o := range s.Orders {
		for _, p := range o.Peers {
			if p.Address != "" {
				known[p.Node] = p
			}
		}
	}
	next := map[string]disk.Order{}
	maps.Copy(next, s.Orders)
	for _, o := range orders {
		o.Peers = slices.Clone(o.Peers)
		for i, p := range o.Peers {
			if was, found := known[p.Node]; found && p.Address == "" {
				o.Peers[i].Address, o.Peers[i].Key = was.Address, was.Key
			}
		}
		next[o.Volume] = o
	}
	s.Orders = next
	return s
}

// order is what a volume is to obey.
func (s saved) order(volume string) disk.Order {
	o := s.Orders[volume]
	o.Peers = slices.Clone(o.Peers)
	for i, p := range o.Peers {
		if slices.Contains(s.Setup.Blocked, p.Node) {
			o.Peers[i].Address, o.Peers[i].Key = "", [32]byte{}
		}
	}
	return o
}

// knows reports whether a key is that of any peer.
func (s saved) knows(key [32]byte) bool {
	for _, o := range s.Orders {
		if key != [32]byte{} && slices.ContainsFunc(o.Peers, func(p disk.Peer) bool { return p.Key == key }) {
			return true
		}
	}
	return false
}
