package target

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"testing"
	"time"

	"holon/testnet/golden"
)

type tape struct {
	io.Reader
	io.Writer
}

func (tape) Close() error { return nil }

// scripted notes what it is asked, and gives fixed answers.
type scripted struct{ log strings.Builder }

func (s *scripted) Put(_ context.Context, name string, data []byte) error {
	fmt.Fprintf(&s.log, "put %s %.20q\n", name, data)
	return nil
}

func (s *scripted) Create(_ context.Context, name string, data []byte) error {
	fmt.Fprintf(&s.log, "create %s %.20q\n", name, data)
	return ErrFull
}

func (s *scripted) ReadAt(_ context.Context, name string, buf []byte, offset int64) error {
	fmt.Fprintf(&s.log, "read %s %d at %d\n", name, len(buf), offset)
	if copy(buf, "data") < len(buf) {
		return ErrShort
	}
	return nil
}

func (s *scripted) List(_ context.Context, dir string) ([]Entry, error) {
	fmt.Fprintf(&s.log, "list %s\n", dir)
	return []Entry{{Name: "dir", Dir: true, Time: time.Unix(1, 0)}, {Name: "file", Size: 7, Time: time.Unix(1e9, 0)}}, nil
}

func (s *scripted) Remove(_ context.Context, name string) error {
	fmt.Fprintf(&s.log, "remove %s\n", name)
	return fs.ErrNotExist
}

func (*scripted) Close() error { return nil }

// converse sends one request of each kind, and says what the answers were.
func converse(answers []byte, requests io.Writer) string {
	ctx, c, buf := context.Background(), streamClient{tape{bytes.NewReader(answers), requests}}, make([]byte, 4)
	said := fmt.Sprintln("stored:", c.Put(ctx, "a/b", []byte("one")))
	said += fmt.Sprintln("full:", errors.Is(c.Create(ctx, "config", []byte("two")), ErrFull))
	said += fmt.Sprintln("fetched:", c.ReadAt(ctx, "a/b", buf, 5), string(buf))
	entries, err := c.List(ctx, "a")
	for _, e := range entries {
		said += fmt.Sprintln("entry:", e.Name, e.Dir, e.Size, e.Time.Unix())
	}
	return said + fmt.Sprintln("listed:", err, "missing:", errors.Is(c.Remove(ctx, "c"), fs.ErrNotExist))
}

const betweenDirections = "\n--\n"

func sampleConversation() []byte {
	var requests, answers bytes.Buffer
	converse(nil, &requests)
	Serve(context.Background(), tape{bytes.NewReader(requests.Bytes()), &answers}, &scripted{})
	return []byte(requests.String() + betweenDirections + answers.String())
}

func readConversation(data []byte) (string, error) {
	requests, answers, _ := bytes.Cut(data, []byte(betweenDirections))
	var server scripted
	err := Serve(context.Background(), tape{bytes.NewReader(requests), io.Discard}, &server)
	return server.log.String() + converse(answers, io.Discard), err
}

func TestGoldenFormats(t *testing.T) {
	golden.Check(t, golden.Format{Name: "targetstream.v1", Make: func(*testing.T) []byte { return sampleConversation() }, Read: readConversation})
}

func FuzzStream(f *testing.F) {
	f.Add(sampleConversation())
	f.Fuzz(func(t *testing.T, data []byte) {
		if said, _ := readConversation(data); len(said) > 1000+20*len(data) {
			t.Fatalf("%d bytes were read as %d", len(data), len(said))
		}
	})
}

func FuzzParse(f *testing.F) {
	for _, s := range []string{"dir:nas:/a", "s3:http://h:1/b/p", "sftp:u@h:p", "sftp://u@h:22//p"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		u, err := Parse(s)
		if err != nil || len(u.String()) > maxName {
			return
		}
		if again, err := Parse(u.String()); err != nil || again != u {
			t.Fatalf("%q is %#v, written %q, and then %#v, %v", s, u, u, again, err)
		}
	})
}
