package transfer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
)

// NotWanted is the offset of a blob that the receiver has.
const NotWanted = -1

// BlobHead announces a blob. If the receiver wants it, its bytes follow from the receiver's offset on.
type BlobHead struct {
	Index int   `json:"index"` // in the list that both sides have
	Size  int64 `json:"size"`
}

// SendBlob announces a blob, and sends what r holds from an offset on.
func SendBlob(out *Writer, h BlobHead, offset int64, r io.Reader) error {
	if err := out.writeJSON(FrameBlob, h); err != nil || offset == NotWanted || offset >= h.Size {
		return err
	}
	if _, err := io.CopyN(io.Discard, r, offset); err != nil {
		return err
	}
	buf := make([]byte, FrameMax)
	for left := h.Size - offset; left > 0; left -= FrameMax {
		data := buf[:min(left, FrameMax)]
		if _, err := io.ReadFull(r, data); err != nil {
			return err
		}
		if err := out.Data(data); err != nil {
			return err
		}
	}
	return nil
}

// A Blob is a file that is known by its hash, so any source can continue it.
type Blob struct {
	SHA256 string // in hex
	Path   string // where it is received; empty if it is not wanted
	Size   int64  // set when a source announces it

	part *Partial
}

// Contents returns a reader of a wanted blob.
func (b *Blob) Contents() io.Reader { return b.part.Contents() }

func (b *Blob) lacking() bool { return b.part != nil && hexSum(b.part.sum) != b.SHA256 }

// Blobs are received in one compressed answer.
type Blobs struct{ List []Blob }

// OpenBlobs opens or creates the files of the wanted blobs.
func OpenBlobs(list []Blob) (_ *Blobs, err error) {
	s := &Blobs{List: list}
	for i := range list {
		if list[i].Path == "" {
			continue
		}
		if list[i].part, err = Open(list[i].Path); err != nil {
			s.Close()
			return nil, err
		}
	}
	return s, nil
}

// Close closes the files, which stay on disk.
func (s *Blobs) Close() {
	for _, b := range s.List {
		if b.part != nil {
			b.part.Close()
		}
	}
}

// Remove deletes the files.
func (s *Blobs) Remove() (err error) {
	for _, b := range s.List {
		if b.part != nil {
			err = errors.Join(err, os.Remove(b.Path))
		}
	}
	return err
}

// Offsets says for each blob where a source is to continue.
func (s *Blobs) Offsets() []int64 {
	offsets := make([]int64, len(s.List))
	for i, b := range s.List {
		if offsets[i] = NotWanted; b.lacking() {
			offsets[i] = b.part.size
		}
	}
	return offsets
}

// Size is how many bytes the files have.
func (s *Blobs) Size() (n int64) {
	for _, b := range s.List {
		if b.part != nil {
			n += b.part.size
		}
	}
	return n
}

// Announced is the size of the wanted blobs, as far as it is known yet.
func (s *Blobs) Announced() (n int64) {
	for _, b := range s.List {
		if b.part != nil {
			n += max(b.Size, b.part.size)
		}
	}
	return n
}

// Fetch is like that of a Partial. It returns nil when every wanted blob has its hash, and all have a Size. The
// Result counts compressed bytes.
func (s *Blobs) Fetch(ctx context.Context, d Download) (Result, error) { return retry(ctx, &d, s) }

func (s *Blobs) receive(ctx context.Context, d *Download, from *Source) (received int64, err error) {
	in, err := openReader(ctx, func(ctx context.Context) (io.ReadCloser, error) {
		return from.Open(ctx, Position{Offsets: s.Offsets()})
	})
	if err != nil {
		return 0, err
	}
	defer in.close()
	if err := in.decompress(); err != nil {
		return 0, err
	}
	a := blobAnswer{Blobs: s, d: d, seen: map[int]bool{}}
	for {
		kind, payload, err := in.next()
		switch {
		case err != nil:
		case kind == FrameBlob:
			if err = a.begin(payload); err == nil && a.open != nil {
				d.Progress(from.Name)
			}
		case kind == FrameData:
			err, received = a.write(payload), in.count
			d.Progress(from.Name)
		case kind == FrameWait && received == 0:
			d.Waiting(from.Name, string(payload))
		case kind == FrameEnd:
			return received, a.finish(payload)
		}
		if err != nil {
			return received, err
		}
	}
}

// blobAnswer is how far one answer is.
type blobAnswer struct {
	*Blobs
	d       *Download
	seen    map[int]bool
	total   int64 // of the sizes that were announced
	open    *Blob // the one that Data frames belong to
	resumed bool  // its first bytes came in an earlier answer
}

// begin handles a Blob frame.
func (a *blobAnswer) begin(payload []byte) error {
	var h BlobHead
	if err := json.Unmarshal(payload, &h); err != nil {
		return errors.Join(ErrLied, err)
	}
	if a.open != nil || h.Index < 0 || h.Index >= len(a.List) || a.seen[h.Index] || h.Size < 0 || h.Size > a.d.MaxSize-a.total {
		return fmt.Errorf("%w: it announced %d bytes as part %d", ErrLied, h.Size, h.Index)
	}
	a.seen[h.Index], a.total = true, a.total+h.Size
	b := &a.List[h.Index]
	if !b.lacking() {
		if b.Size = h.Size; b.part != nil {
			b.Size = b.part.size
		}
		return nil
	}
	b.Size, a.open, a.resumed = h.Size, b, b.part.size > 0
	return a.verify()
}

// write handles a Data frame.
func (a *blobAnswer) write(data []byte) error {
	if a.open == nil || int64(len(data)) > a.open.Size-a.open.part.size {
		return fmt.Errorf("%w: it sent more than it announced", ErrLied)
	}
	if err := a.open.part.write(a.d, data); err != nil {
		return err
	}
	return a.verify()
}

// verify compares the open blob with its hash once it has all of its bytes.
func (a *blobAnswer) verify() error {
	b := a.open
	if b.part.size < b.Size {
		return nil
	}
	if a.open = nil; !b.lacking() {
		return nil
	}
	if err := b.part.Reset(); err != nil {
		return fmt.Errorf("%w: %w", errLocal, err)
	}
	if a.resumed { // a power cut may have damaged the first bytes, so this source is not to blame
		return fmt.Errorf("part %.12s was damaged, and is fetched again", b.SHA256)
	}
	return fmt.Errorf("%w: part %.12s has another digest", ErrLied, b.SHA256)
}

// finish handles an End frame.
func (a *blobAnswer) finish(payload []byte) error {
	if _, err := decodeEnd(payload); err != nil {
		return err
	}
	if a.open != nil || len(a.seen) < len(a.List) {
		return fmt.Errorf("%w: it left parts out", ErrLied)
	}
	return nil
}
