package runtimetest

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"holon/runtime"
)

// ImageFixture is two hosts with images under test.
type ImageFixture struct {
	A, B runtime.Images
	// Name is an image that A has and B has not, and New a name that nobody has.
	Name, New string
}

// ImageConformance is the suite that every runtime.Images must pass. It leaves the
// image on both hosts.
func ImageConformance(t *testing.T, f ImageFixture) {
	ctx := t.Context()
	have := func(what string, err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("%s: %v", what, err)
		}
	}
	i, err := f.A.FindImage(ctx, f.Name)
	have("find the image where it is", err)
	if len(i.ID) != 64 || i.Size <= 0 {
		t.Fatalf("the image is %+v", i)
	}
	byID, err := f.A.FindImage(ctx, i.ID)
	have("find it by its ID", err)
	if byID.ID != i.ID {
		t.Fatalf("%s is found as %s", i.ID, byID.ID)
	}
	list, err := f.A.Images(ctx)
	have("list", err)
	if !slices.ContainsFunc(list, func(l runtime.Image) bool { return l.ID == i.ID && slices.Equal(l.Names, i.Names) }) {
		t.Fatalf("the list has not %+v: %+v", i, list)
	}
	for _, ref := range []string{f.Name, i.ID} {
		if _, err := f.B.FindImage(ctx, ref); runtime.KindOf(err) != runtime.ImageMissing {
			t.Fatalf("the other host should miss %s, got %v", ref, err)
		}
	}
	if err := f.B.SaveImage(ctx, i.ID, io.Discard); err == nil {
		t.Error("what is not there was saved")
	}
	if err := f.B.RemoveImage(ctx, i.ID); err != nil {
		t.Errorf("remove what is not there: %v", err)
	}

	var first, again, far bytes.Buffer
	have("save", f.A.SaveImage(ctx, i.ID, &first))
	var manifest []archiveManifest
	files, err := readArchive(bytes.NewReader(first.Bytes()))
	have("read the archive", err)
	have("read its manifest", json.Unmarshal(files["manifest.json"], &manifest))
	if len(manifest) != 1 || len(manifest[0].RepoTags) > 0 {
		t.Errorf("the archive holds %+v, and is to hold one image without names", manifest)
	}
	have("tag", f.A.TagImage(ctx, i.ID, f.New))
	have("save it under two names", f.A.SaveImage(ctx, i.ID, &again))
	if !bytes.Equal(first.Bytes(), again.Bytes()) {
		t.Error("the same image, saved twice, is other bytes")
	}
	if err := f.A.SaveImage(ctx, i.ID, &limited{left: 1000}); err == nil {
		t.Error("a writer that fails was not noticed")
	}
	refuseDamaged(ctx, t, f.B, i.ID, first.Bytes())

	loaded, err := f.B.LoadImages(ctx, bytes.NewReader(first.Bytes()))
	have("load", err)
	if len(loaded) != 1 || loaded[0].ID != i.ID {
		t.Fatalf("loaded %+v instead of %s", loaded, i.ID)
	}
	have("tag what was loaded", f.B.TagImage(ctx, i.ID, f.Name))
	there, err := f.B.FindImage(ctx, f.Name)
	have("find what was loaded", err)
	if there.ID != i.ID {
		t.Fatalf("%s is %s here, %s there", f.Name, i.ID, there.ID)
	}
	names(ctx, t, f.B, i.ID)
	have("save what was loaded", f.B.SaveImage(ctx, i.ID, &far))
	if !bytes.Equal(first.Bytes(), far.Bytes()) {
		t.Error("the same image, saved on another host, is other bytes")
	}
	if lister, ok := f.A.(runtime.ImageLayers); ok {
		layers, err := lister.ImageLayers(ctx, i.ID)
		have("list the layers", err)
		for _, digest := range append(layers, i.ID) {
			if idOf(files[digest+".tar"]) != digest && idOf(files[digest+".json"]) != digest {
				t.Errorf("the archive has no file named after %s", digest)
			}
		}
		if len(layers) != len(manifest[0].Layers) {
			t.Errorf("the layers are %q, and those of the archive %q", layers, manifest[0].Layers)
		}
		if len(layers) > 0 {
			reuseLayers(ctx, t, f.B, files[manifest[0].Config], layers)
		}
	}
}

// reuseLayers: another image of layers that are here needs only something in their place.
func reuseLayers(ctx context.Context, t *testing.T, at runtime.Images, config []byte, layers []string) {
	t.Helper()
	z, _ := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))
	config = append(slices.Clone(config), ' ')
	zeros := map[string][]byte{}
	for _, l := range layers {
		zeros[l] = z.EncodeAll(make([]byte, 1024), nil)
	}
	loaded, err := at.LoadImages(ctx, bytes.NewReader(layeredArchive("", config, layers, zeros, nil)))
	if err != nil || len(loaded) != 1 || loaded[0].ID != idOf(config) {
		t.Fatalf("an archive with zeros for layers that are here became %+v, %v", loaded, err)
	}
	var saved bytes.Buffer
	err = at.SaveImage(ctx, loaded[0].ID, &saved)
	files, _ := readArchive(&saved)
	if err != nil || slices.ContainsFunc(layers, func(l string) bool { return idOf(files[l+".tar"]) != l }) {
		t.Errorf("its layers are not those that were here: %v", err)
	}
	if err := at.RemoveImage(ctx, loaded[0].ID); err != nil {
		t.Error(err)
	}
}

// names: an image is found by what people call it, and by nothing else.
func names(ctx context.Context, t *testing.T, at runtime.Images, id string) {
	t.Helper()
	digest := "sha256:" + strings.Repeat("5a", 32)
	for _, tag := range []string{"short:1", "localhost/built:1", "registry.example/team/app:1", "pinned@" + digest} {
		if err := at.TagImage(ctx, id, tag); err != nil {
			t.Errorf("name it %s: %v", tag, err)
		}
	}
	for ref, here := range map[string]bool{
		"short:1": true, FullName("short:1"): true, "localhost/short:1": false, "short:2": false, "short": false, "other/short:1": false,
		"built:1": true, "localhost/built:1": true, FullName("built:1"): false,
		"registry.example/team/app:1": true, "team/app:1": false,
		"pinned@" + digest: true, "pinned:any@" + digest: true, digest: true, "sha256:" + id: true, "sha256:" + strings.Repeat("1", 64): false,
	} {
		found, err := at.FindImage(ctx, ref)
		switch {
		case here && (err != nil || found.ID != id):
			t.Errorf("%s is %+v, %v", ref, found, err)
		case here && found.As == "" || !here && runtime.KindOf(err) != runtime.ImageMissing:
			t.Errorf("%s is found as %q, %v", ref, found.As, err)
		case here && (!slices.Contains(found.Digests, digest) || !slices.ContainsFunc(found.Names, func(n string) bool { return FullName(n) == FullName("short:1") }) || len(found.Names) < 3):
			t.Errorf("its names are %q and %q", found.Names, found.Digests)
		}
	}
	if _, err := at.FindImage(ctx, "No Name"); runtime.KindOf(err) != runtime.BadImageName {
		t.Errorf("no name: %v", err)
	}
}

// refuseDamaged: whatever happened to an archive, it does not become the image.
func refuseDamaged(ctx context.Context, t *testing.T, to runtime.Images, id string, archive []byte) {
	t.Helper()
	flipped := bytes.Clone(archive)
	flipped[len(flipped)/2] ^= 1
	for what, bad := range map[string][]byte{"empty": nil, "cut": archive[:len(archive)/2], "flipped": flipped, "foreign": []byte("hello")} {
		loaded, err := to.LoadImages(ctx, bytes.NewReader(bad))
		for _, l := range loaded {
			if l.ID == id {
				t.Errorf("the %s archive became the image", what)
			} else if err := to.RemoveImage(ctx, l.ID); err != nil {
				t.Errorf("remove what the %s archive became: %v", what, err)
			}
		}
		if err == nil && len(loaded) == 0 {
			t.Errorf("the %s archive is taken for none", what)
		}
	}
}

// limited fails after some bytes.
type limited struct{ left int }

func (l *limited) Write(p []byte) (int, error) {
	if l.left -= len(p); l.left < 0 {
		return 0, io.ErrShortWrite
	}
	return len(p), nil
}
