package datadir

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"holon/p2p"
)

// KnownFile names the members as this node last knew them. It is read only when
// the database is new: a node that lost it would otherwise know nobody but those
// who let it in, and the node that made the cluster nobody at all, so neither
// could ask its peers, nor would it listen to them.
const KnownFile = "known.json"

// knownMax bounds the file: some 10,000 members.
const knownMax = 4 << 20

// known is the file.
type known struct {
	Version int          `json:"version"`
	Members []p2p.Member `json:"members"`
}

const knownFormat = 1

// Remember writes the members down, unless the file has them already.
func Remember(dir string, members []p2p.Member) error {
	text, err := json.Marshal(known{Version: knownFormat, Members: p2p.Present(members)})
	path := filepath.Join(dir, KnownFile)
	if before, _ := os.ReadFile(path); err == nil && len(text) <= knownMax && !bytes.Equal(text, before) {
		err = WriteFile(path, text, 0o600)
	}
	return err
}

// Known lists the members that let this node in and those that it has remembered since. If the file cannot be
// read, the former are returned with the error.
func Known(dir string, id *Identity) ([]p2p.Member, error) {
	more, err := remembered(dir, id.Peer())
	return alsoKnown(id.Known, more), err
}

// Alone reports whether the node of a data directory was the only member of its cluster when it last ran.
func Alone(dir string, id *Identity) bool {
	others, err := remembered(dir, id.Peer())
	if others == nil { // it has not run yet
		others = id.Known
	}
	return err == nil && len(others) == 0
}

// remembered reads what Remember wrote, without this node itself.
func remembered(dir string, self p2p.PeerID) ([]p2p.Member, error) {
	f, err := os.Open(filepath.Join(dir, KnownFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, knownMax))
	if err != nil {
		return nil, err
	}
	members, err := decodeKnown(text)
	return slices.DeleteFunc(members, func(m p2p.Member) bool { return m.ID == self || m.ID == "" }), err
}

// decodeKnown reads a file of any version: what a later one means by its members
// is a help, and never believed before they have proven who they are.
func decodeKnown(text []byte) ([]p2p.Member, error) {
	var k known
	err := json.Unmarshal(text, &k)
	return k.Members, err
}

// alsoKnown adds members to those that let this node in.
func alsoKnown(first, more []p2p.Member) []p2p.Member {
	all := slices.Clone(first)
	for _, m := range more {
		if !slices.ContainsFunc(first, func(k p2p.Member) bool { return k.ID == m.ID }) {
			all = append(all, m)
		}
	}
	return all
}
