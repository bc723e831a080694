package transfer

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"hash"
	"io"
)

// Send answers a receiver that is at from. produce writes the whole stream from its start, and is
// called a second time if the receiver has other bytes. Its error goes to the receiver; Send
// returns an error only if out is broken.
func Send(out *Writer, from Position, produce func(io.Writer) error) error {
	s := &sender{out: out, from: from, sum: sha256.New()}
	err := produce(s)
	if errors.Is(err, errOtherBytes) || err == nil && s.size < from.Offset {
		s = &sender{out: out, sum: sha256.New()}
		err = produce(s)
	}
	if err == nil {
		err = s.begin() // an empty stream has not begun yet
	}
	if err != nil {
		return out.End(End{Error: err.Error()})
	}
	return out.End(End{Size: s.size, SHA256: hexSum(s.sum)})
}

// errOtherBytes means that what the receiver has is no prefix of the stream.
var errOtherBytes = errors.New("the client has different data")

// sender skips the bytes that the receiver has, and sends the rest.
type sender struct {
	out   *Writer
	from  Position
	size  int64     // of what was produced so far
	sum   hash.Hash // of the same bytes
	began bool      // the Head is sent
}

func (s *sender) Write(p []byte) (int, error) {
	skip := min(int64(len(p)), max(s.from.Offset-s.size, 0))
	s.count(p[:skip])
	if s.size < s.from.Offset {
		return len(p), nil
	}
	if err := s.begin(); err != nil {
		return 0, err
	}
	if err := s.out.Data(p[skip:]); err != nil {
		return 0, err
	}
	s.count(p[skip:])
	return len(p), nil
}

func (s *sender) count(p []byte) {
	s.sum.Write(p)
	s.size += int64(len(p))
}

// begin compares the skipped bytes with the receiver's, and sends the Head.
func (s *sender) begin() error {
	if s.began {
		return nil
	}
	if s.from.Offset > 0 && hexSum(s.sum) != s.from.SHA256 {
		return errOtherBytes
	}
	s.began = true
	return s.out.Head(Head{Offset: s.from.Offset})
}

func hexSum(h hash.Hash) string { return hex.EncodeToString(h.Sum(nil)) }
