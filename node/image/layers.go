package image

import (
	"archive/tar"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/klauspost/compress/zstd"

	"holon/node/image/internal/transfer"
)

const (
	layersMax = 512 // of one image; Podman's own limit is lower
	// layerListsMax bounds the images whose layers are remembered.
	layerListsMax = 4096
)

// layerLists remembers the layers of images, which never change, since the runtime must be asked for each image singly.
type layerLists struct {
	mu sync.Mutex
	of map[string][]string // by ID
}

// layersOf lists the layers of an image that is here. Without any, it can only travel as a whole archive.
func (s *Store) layersOf(ctx context.Context, id string) ([]string, error) {
	if s.cfg.Layers == nil {
		return nil, nil
	}
	s.lists.mu.Lock()
	layers, known := s.lists.of[id]
	s.lists.mu.Unlock()
	if known {
		return layers, nil
	}
	layers, err := s.cfg.Layers.ImageLayers(ctx, id)
	if err != nil || !validLayers(layers) {
		return nil, err
	}
	s.lists.mu.Lock()
	defer s.lists.mu.Unlock()
	if s.lists.of == nil || len(s.lists.of) >= layerListsMax {
		s.lists.of = map[string][]string{}
	}
	s.lists.of[id] = layers
	return layers, nil
}

func validLayers(layers []string) bool {
	return len(layers) > 0 && len(layers) <= layersMax && !slices.ContainsFunc(layers, func(l string) bool { return !isID(l) })
}

// layersHere are the layers of all images on this node.
func (s *Store) layersHere(ctx context.Context) (map[string]bool, error) {
	list, err := s.cfg.Images.Images(ctx)
	here := map[string]bool{}
	for _, i := range list {
		layers, _ := s.layersOf(ctx, i.ID) // an image that was just removed, or is broken, has none to give
		for _, l := range layers {
			here[l] = true
		}
	}
	return here, err
}

// blobsOf lists what an image is made of, in the order that both sides of a transfer go by: each layer once, and then the
// configuration. It also names a file for each that is not here. A layer's file is named after all layers up to it, so images share
// it if they have the same base, and not just because both have the empty layer.
func blobsOf(id string, layers []string, here map[string]bool) (blobs []transfer.Blob, files []string) {
	chain, seen := sha256.New(), map[string]bool{}
	for _, l := range layers {
		chain.Write([]byte(l))
		if seen[l] {
			continue
		}
		seen[l] = true
		file := ""
		if !here[l] {
			file = "layer-" + hex.EncodeToString(chain.Sum(nil))
		}
		blobs, files = append(blobs, transfer.Blob{SHA256: l}), append(files, file)
	}
	return append(blobs, transfer.Blob{SHA256: id}), append(files, "config-"+id)
}

// sendLayers saves an image, and sends those of its blobs that the client wants.
func (s *Store) sendLayers(ctx context.Context, out *transfer.Writer, req request) error {
	layers, err := s.layersOf(ctx, req.ID)
	if err != nil {
		return out.End(transfer.End{Error: err.Error()})
	}
	blobs, _ := blobsOf(req.ID, layers, nil)
	if len(req.Offsets) != len(blobs) {
		return out.End(transfer.End{}) // the client sees that parts are left out, and asks for the whole archive
	}
	unsent := map[string]int{}
	for i, b := range blobs {
		unsent[b.SHA256] = i
	}
	err = pipe(func(w io.Writer) error { return s.cfg.Images.SaveImage(ctx, req.ID, w) }, func(archive io.Reader) error {
		for r := tar.NewReader(archive); ; {
			h, err := r.Next()
			if errors.Is(err, io.EOF) {
				return nil
			}
			if err != nil {
				return err
			}
			digest, _, _ := strings.Cut(path.Base(h.Name), ".")
			if i, ok := unsent[digest]; ok && h.Typeflag == tar.TypeReg {
				delete(unsent, digest)
				if err := transfer.SendBlob(out, transfer.BlobHead{Index: i, Size: h.Size}, req.Offsets[i], r); err != nil {
					return err
				}
			}
		}
	})
	if err != nil {
		return out.End(transfer.End{Error: err.Error()})
	}
	return out.End(transfer.End{})
}

// pipe lets read have what write writes, and waits for both. read may stop early.
func pipe(write func(io.Writer) error, read func(io.Reader) error) error {
	r, w := io.Pipe()
	wrote := make(chan error, 1)
	go func() {
		err := write(w)
		_ = w.CloseWithError(err)
		wrote <- err
	}()
	err := read(r)
	_ = r.Close() // ends the writer
	if werr := <-wrote; werr != nil && !errors.Is(werr, io.ErrClosedPipe) && !errors.Is(err, werr) {
		err = errors.Join(err, werr)
	}
	return err
}

// writeArchive writes a docker-archive without names, of blobs as blobsOf lists them.
func writeArchive(to io.Writer, blobs []transfer.Blob, layers []string) error {
	out := tar.NewWriter(to)
	add := func(name string, size int64, r io.Reader) error {
		err := out.WriteHeader(&tar.Header{Name: name, Size: size, Mode: 0o444})
		if err == nil {
			_, err = io.Copy(out, r)
		}
		return err
	}
	image := saved{Config: blobs[len(blobs)-1].SHA256 + ".json"}
	for _, l := range layers {
		image.Layers = append(image.Layers, l+".tar")
	}
	for i, b := range blobs {
		name := b.SHA256 + ".tar"
		if i == len(blobs)-1 {
			name = image.Config
		}
		var err error
		if b.Path != "" {
			err = add(name, b.Size, b.Contents())
		} else {
			var zeros string
			if zeros, err = compressedZeros(b.Size); err == nil {
				err = add(name, int64(len(zeros)), strings.NewReader(zeros))
			}
		}
		if err != nil {
			return err
		}
	}
	manifest, err := json.Marshal([]saved{image})
	if err == nil {
		err = add(manifestFile, int64(len(manifest)), strings.NewReader(string(manifest)))
	}
	if err != nil {
		return err
	}
	return out.Close()
}

// compressedZeros stands in an archive for a layer that the runtime has. The runtime uses only its length, for the image's
// manifest, which so gets the same digest as after a whole transfer.
func compressedZeros(size int64) (string, error) {
	const piece = 16 << 20 // zstd frames can be concatenated, so a large layer costs no more time than this
	var b strings.Builder
	z, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(128<<10))
	if err != nil {
		return "", err
	}
	block := make([]byte, transfer.FrameMax)
	frame := func(n int64) string {
		b.Reset()
		z.Reset(&b)
		for ; n > 0; n -= transfer.FrameMax {
			_, _ = z.Write(block[:min(n, transfer.FrameMax)]) // Close reports a failure
		}
		err = errors.Join(err, z.Close())
		return b.String()
	}
	zeros := frame(size % piece)
	if size >= piece {
		zeros += strings.Repeat(frame(piece), int(size/piece))
	}
	return zeros, err
}

// errNotByLayer means that only the whole archive may still bring the image.
var errNotByLayer = errors.New("it cannot be fetched by layer")

// fetchLayers gets the layers of an image that are not here, and has the runtime put the image together.
func (s *Store) fetchLayers(ctx context.Context, t *Transfer, holders []holder, r *Result) error {
	t.say("asking %s for the layers of %s", holders[0].peer.Name, t.ref)
	layers, err := s.askLayers(ctx, t.id, holders)
	if err != nil {
		return err
	}
	for again := true; again; {
		if again, err = s.tryLayers(ctx, t, holders, layers, r); err != nil && !again {
			return err
		}
	}
	return nil
}

// askLayers gets the list of an image's layers from the first holder that answers.
func (s *Store) askLayers(ctx context.Context, id string, holders []holder) (layers []string, err error) {
	for _, h := range holders {
		err = s.question(ctx, transfer.StallTimeout, h.peer, request{Op: opLayers, ID: id}, func(r *reply) error {
			return json.NewDecoder(io.LimitReader(r, offerMax)).Decode(&layers)
		})
		switch {
		case err != nil:
			err = fmt.Errorf("%s did not list the layers: %w", h.peer.Name, err)
		case validLayers(layers):
			return layers, nil
		default:
			err = fmt.Errorf("%w: %s lists no valid layers", errNotByLayer, h.peer.Name)
		}
	}
	return nil, err
}

// tryLayers is one attempt of fetchLayers. again says that the layers on this node have changed meanwhile.
func (s *Store) tryLayers(ctx context.Context, t *Transfer, holders []holder, layers []string, r *Result) (again bool, err error) {
	here, err := s.layersHere(ctx)
	if err != nil {
		return false, err
	}
	maps.DeleteFunc(here, func(l string, _ bool) bool { return !slices.Contains(layers, l) })
	list, files := blobsOf(t.id, layers, here)
	for i, name := range files {
		if name != "" {
			list[i].Path = s.partialPath(name)
		}
	}
	files = slices.DeleteFunc(files, func(name string) bool { return name == "" })
	waited, err := s.lockFiles(ctx, files...)
	if err != nil {
		return false, err
	}
	defer s.unlockFiles(files...)
	if waited { // for another image with the same base, which is probably here now
		return true, nil
	}
	blobs, err := transfer.OpenBlobs(list)
	if err != nil {
		return false, err
	}
	defer func() {
		blobs.Close()
		// A refusal that has left the reserve alone keeps the files: the node makes room, and the next try goes on.
		if full, ok := errors.AsType[*SpaceError](err); ok && full.Free < full.Reserve || err == nil && !again || errors.Is(err, errNotByLayer) {
			err = errors.Join(err, blobs.Remove())
		}
	}()
	d := s.layerDownload(t, holders, blobs, len(here) == 0)
	defer s.release(t)
	if err := d.CheckSpace(); err != nil {
		return false, err
	}
	got, err := blobs.Fetch(ctx, d)
	r.add(got)
	if errors.Is(err, transfer.ErrLied) {
		err = fmt.Errorf("%w: %w", errNotByLayer, err)
	}
	if err != nil {
		return false, err
	}
	t.say("unpacking %s, %s", t.ref, Bytes(blobs.Size()))
	err = s.load(ctx, func(w io.Writer) error { return writeArchive(w, blobs.List, layers) }, t.id)
	if err == nil || isLocal(ctx, err) {
		r.Layers, r.LayersHere = len(list)-1, len(here)
		return false, err
	}
	if still, err := s.layersHere(ctx); err == nil && slices.ContainsFunc(layers, func(l string) bool { return here[l] && !still[l] }) {
		return true, nil // the image that had them was removed
	}
	return false, fmt.Errorf("%w: %w", errNotByLayer, err)
}

// layerDownload describes how blobs get here. Unless all are wanted, their size is learnt only as they come.
func (s *Store) layerDownload(t *Transfer, holders []holder, blobs *transfer.Blobs, all bool) transfer.Download {
	size := blobs.Announced
	if all {
		size = func() int64 { return max(holders[0].Size, blobs.Announced()) }
	}
	return s.download(t, holders, blobs.Size, size, func(from transfer.Position) request {
		return request{Op: opBlobs, ID: t.id, Offsets: from.Offsets}
	})
}
