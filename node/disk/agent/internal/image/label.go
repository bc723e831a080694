package image

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"holon/node/disk"
)

// The label file has two slots that are overwritten in place, one after the other. So it can be changed on a full disk, and a power
// cut tears at most one. A slot counts only in the directory that it names, which lets a rename change both in one step.
const (
	labelName    = "label"
	slotBytes    = 4096
	labelVersion = 1
)

type slot struct {
	Version int    `json:"version"`
	Volume  string `json:"volume"`
	disk.Label
}

func newID() string { return rand.Text()[:16] }

// encodeSlot is a checksum and JSON, filled up with spaces.
func encodeSlot(volume string, label disk.Label) []byte {
	text, _ := json.Marshal(slot{labelVersion, volume, label}) // strings and numbers
	text = fmt.Appendf(nil, "%08x %s", crc32.ChecksumIEEE(text), text)
	return append(append(text, bytes.Repeat([]byte(" "), max(slotBytes-1-len(text), 0))...), '\n')
}

// decodeLabel finds the first slot that counts.
func decodeLabel(file []byte, volume string) (disk.Label, error) {
	for text := range slices.Chunk(file, slotBytes) {
		sum, text, _ := bytes.Cut(bytes.TrimSpace(text), []byte(" "))
		var s slot
		switch {
		case string(sum) != fmt.Sprintf("%08x", crc32.ChecksumIEEE(text)) || json.Unmarshal(text, &s) != nil:
		case s.Version > labelVersion:
			return disk.Label{}, errors.New("a later version of holon has written it; update holon on this node")
		case s.Volume == volume && s.ID != "" && s.Size > 0:
			return s.Label, nil
		}
	}
	return disk.Label{}, errors.New("it is damaged, or belongs to another volume; 'holon volume rm' removes the image, so that it is built again")
}

func readLabel(f *os.File, volume string) (file []byte, label disk.Label, err error) {
	if file, err = io.ReadAll(io.NewSectionReader(f, 0, 2*slotBytes)); err == nil {
		label, err = decodeLabel(file, volume)
	}
	if err != nil {
		err = fmt.Errorf("read %s: %w", f.Name(), err)
	}
	return file, label, err
}

// Peek reads the label of an image that is not open.
func (s Store) Peek(volume string) (disk.Label, error) {
	f, err := os.Open(filepath.Join(s.dir(volume), labelName))
	if err != nil {
		return disk.Label{}, err
	}
	defer f.Close()
	_, label, err := readLabel(f, volume)
	return label, err
}

// loadLabel also completes a change that was broken off, so that nothing is done on a label that could still be lost.
func loadLabel(f *os.File, volume string) (disk.Label, error) {
	file, label, err := readLabel(f, volume)
	if err == nil {
		err = f.Sync()
	}
	text := encodeSlot(volume, label)
	for n := 0; n < 2 && err == nil; n++ {
		if !bytes.HasPrefix(file[min(n*slotBytes, len(file)):], text) {
			err = writeSlot(f, n, text)
		}
	}
	return label, err
}

func storeLabel(f *os.File, volume string, label disk.Label) error {
	text := encodeSlot(volume, label)
	if err := writeSlot(f, 0, text); err != nil {
		return err
	}
	return writeSlot(f, 1, text)
}

func writeSlot(f *os.File, n int, text []byte) error {
	if _, err := f.WriteAt(text, int64(n)*slotBytes); err != nil {
		return err
	}
	err := error(unix.EINTR)
	for errors.Is(err, unix.EINTR) {
		err = unix.Fdatasync(int(f.Fd())) // a write may be waiting for this, and fsync would also commit the file's time
	}
	if err != nil {
		return &os.PathError{Op: "sync", Path: f.Name(), Err: err}
	}
	return nil
}
