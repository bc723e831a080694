package usage

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"

	"github.com/fxamacker/cbor/v2"

	"holon/node/internal/shell/datadir"
)

// File has the history, in the data directory.
const File = "usage"

const fileVersion = 1

// saved is the file that carries the history over a restart.
type saved struct {
	Version int    `cbor:"1,keyasint"`
	Cluster string `cbor:"2,keyasint"`
	history
}

func (s saved) encode() ([]byte, error) {
	mode, err := cbor.CoreDetEncOptions().EncMode()
	if err != nil {
		return nil, err
	}
	return mode.Marshal(s)
}

func decodeSaved(data []byte) (s saved, err error) {
	if err := cbor.Unmarshal(data, &s); err != nil {
		return saved{}, err
	}
	if s.Version != fileVersion {
		return saved{}, fmt.Errorf("it has version %d, and this holon reads %d", s.Version, fileVersion)
	}
	ok := s.Node.valid()
	for _, w := range s.Workloads {
		ok = ok && w.valid()
	}
	if !ok {
		return saved{}, errors.New("it is damaged")
	}
	return s, nil
}

func (s series) valid() bool {
	amount := func(x float32) bool { return x >= 0 && x < math.MaxInt32 }
	return slices.IsSortedFunc(s, func(a, b cell) int { return cmp.Compare(a.Start, b.Start) }) &&
		!slices.ContainsFunc(s, func(c cell) bool { return !amount(c.Seconds) || !amount(c.CPU) || c.Memory < 0 || c.Disk < 0 })
}

// load starts with an empty history if the file is of no use: it only feeds charts.
func (r *Recorder) load() {
	path := filepath.Join(r.cfg.DataDir, File)
	var s saved
	data, err := os.ReadFile(path)
	if err == nil {
		s, err = decodeSaved(data)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		r.cfg.Log.Warn("cannot read the history of usage; starting a new one", "file", path, "error", err)
	}
	if s.Cluster == r.cfg.Cluster {
		r.history = s.history
	}
	if r.history.Workloads == nil {
		r.history.Workloads = map[string]series{}
	}
}

func (r *Recorder) save() {
	<-r.turn
	empty := len(r.history.Node) == 0
	data, err := saved{fileVersion, r.cfg.Cluster, r.history}.encode()
	r.turn <- struct{}{}
	if err == nil && !empty {
		err = datadir.WriteFile(filepath.Join(r.cfg.DataDir, File), data, 0o600)
	}
	if err != nil {
		r.cfg.Log.Debug("cannot save the history of usage", "error", err) // a full disk is reported elsewhere
	}
}
