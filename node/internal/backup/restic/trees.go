package restic

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	stdhash "hash"
	"io"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/klauspost/compress/zstd"
)

const (
	// A tree with more JSON than this is kept compressed, and read and written as a stream.
	smallTree = 1 << 20
	// maxPieces bounds the pieces of one file, and maxNode the JSON of one node.
	maxPieces = 1 << 21
	maxNode   = maxPieces*len(`"",`) + maxPieces*2*len(id{}) + 16<<20
	// maxDepth is more than a path can have. maxOpenTrees bounds the memory of the trees along one path.
	maxDepth     = 2049
	maxOpenTrees = 2 * maxTree
)

// A treeWriter makes a tree of nodes that come in the order of their names.
type treeWriter struct {
	buf     bytes.Buffer // the JSON, or what z has made of it
	z       *zstd.Encoder
	hash    stdhash.Hash
	size    int64
	last    string
	scratch []byte
}

func (w *treeWriter) add(n node) error {
	if n.Name <= w.last {
		return fmt.Errorf("%q comes after %q in its directory", n.Name, w.last)
	}
	separator := ","
	if w.last == "" {
		separator = `{"nodes":[`
	}
	w.last = n.Name
	quoted := strconv.Quote(n.Name)
	n.Name = quoted[1 : len(quoted)-1]
	if !utf8.ValidString(n.LinkTarget) {
		n.RawLinkTarget = []byte(n.LinkTarget)
	}
	text, err := appendNode(append(w.scratch[:0], separator...), &n)
	if err != nil {
		return err
	}
	if len(text) > maxNode {
		return fmt.Errorf("%q is too large for a backup", w.last)
	}
	w.scratch = text
	return w.write(text)
}

func (w *treeWriter) write(text []byte) error {
	w.size += int64(len(text))
	if w.z == nil {
		if w.buf.Write(text); w.buf.Len() <= smallTree {
			return nil
		}
		text, w.buf = w.buf.Bytes(), bytes.Buffer{}
		w.z, w.hash = newCompressor(&w.buf), sha256.New()
	}
	if w.size > math.MaxInt32 || w.buf.Len() > maxTree-2*smallTree {
		return errors.New("one directory has too many files for a backup; spread them over several")
	}
	w.hash.Write(text)
	_, err := w.z.Write(text)
	return err
}

func (w *treeWriter) finish() (packed, error) {
	end := "]}\n"
	if w.last == "" {
		end = `{"nodes":[` + end
	}
	err := w.write([]byte(end))
	if w.z == nil {
		return packed{kind: treeBlob, id: hash(w.buf.Bytes()), data: w.buf.Bytes()}, err
	}
	err = errors.Join(err, w.z.Close())
	return packed{treeBlob, id(w.hash.Sum(nil)), w.buf.Bytes(), uint32(w.size)}, err
}

// A treeReader yields the nodes of a tree, whose names it has checked.
type treeReader struct {
	packed // as it was stored
	json   *json.Decoder
	budget io.LimitedReader // for the next node
	last   string
	done   bool
	// Of this tree and those above it:
	depth  int
	memory int64
}

// A treeSource has trees: it is a repository or a spool.
type treeSource interface {
	load(ctx context.Context, kind blobKind, i id) (packed, error)
}

// openTree begins to read a tree, which is in the tree above, or at the top if that is nil.
func openTree(ctx context.Context, from treeSource, z *zstd.Decoder, i id, above *treeReader) (*treeReader, error) {
	b, err := from.load(ctx, treeBlob, i)
	if err != nil {
		return nil, err
	}
	t := &treeReader{packed: b, memory: int64(len(b.data)) + int64(min(b.plainLength, 2*maxWindow))}
	if above != nil {
		t.depth, t.memory = above.depth+1, above.memory+t.memory
	}
	if t.depth > maxDepth || t.memory > maxOpenTrees {
		return nil, damaged("tree %s is nested too deeply", i.short())
	}
	text, err := treeText(z, b)
	if err != nil {
		return nil, err
	}
	t.budget = io.LimitedReader{R: text, N: int64(maxNode)}
	t.json = json.NewDecoder(&t.budget)
	if err := t.findNodes(); err != nil {
		return nil, damaged("tree %s: %v", i.short(), err)
	}
	return t, nil
}

// treeText checks a tree against its ID and returns its JSON.
func treeText(z *zstd.Decoder, b packed) (io.Reader, error) {
	if b.plainLength <= smallTree {
		plain, err := unpack(z, b, make([]byte, 0, b.plainLength))
		return bytes.NewReader(plain), err
	}
	stream, sum := newDecompressor(bytes.NewReader(b.data)), sha256.New()
	n, err := io.Copy(sum, io.LimitReader(stream, int64(b.plainLength)+1))
	if err != nil || n != int64(b.plainLength) || id(sum.Sum(nil)) != b.id {
		return nil, wrongContent(b)
	}
	return stream, stream.Reset(bytes.NewReader(b.data))
}

// findNodes reads up to the first node, past any fields that a later restic may add.
func (t *treeReader) findNodes() error {
	if token, err := t.json.Token(); err != nil || token != json.Delim('{') {
		return errors.New("it is no JSON object")
	}
	for t.json.More() {
		field, err := t.json.Token()
		if err != nil {
			return err
		}
		if field != "nodes" {
			if err := t.json.Decode(new(json.RawMessage)); err != nil {
				return err
			}
			continue
		}
		token, err := t.json.Token()
		if t.done = token == nil; err == nil && (t.done || token == json.Delim('[')) {
			return nil
		}
		break
	}
	return errors.New("it has no list of nodes")
}

// next returns nil after the last node.
func (t *treeReader) next() (*node, error) {
	if t.done {
		return nil, nil
	}
	if t.budget.N = int64(maxNode); !t.json.More() {
		if token, err := t.json.Token(); err != nil || token != json.Delim(']') {
			return nil, damaged("tree %s is cut short", t.id.short())
		}
		t.done = true
		return nil, nil
	}
	n := new(node)
	if err := t.json.Decode(n); err != nil {
		return nil, damaged("tree %s: %v", t.id.short(), err)
	}
	// Since names rise, none comes twice: first as a link, say, and then as a directory.
	name, err := strconv.Unquote(`"` + n.Name + `"`)
	if err != nil || name <= t.last || name == "." || name == ".." || strings.ContainsAny(name, "/\x00") || n.Size < 0 {
		return nil, damaged("tree %s has the forbidden or misplaced name %.100q", t.id.short(), n.Name)
	}
	n.Name, t.last = name, name
	if n.RawLinkTarget != nil {
		n.LinkTarget, n.RawLinkTarget = string(n.RawLinkTarget), nil
	}
	return n, nil
}
