package runtime

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestLinkedFilesChangeAllAtOnce(t *testing.T) {
	dir := t.TempDir()
	spec := Spec{LinkedFiles: true, Containers: []Container{{Mounts: []Mount{{Volume: "v", Path: "/etc/app"}, {Volume: "v", Path: "/etc/one", SubPath: "alone"}}}}}
	put := func(text string, paths ...string) (data string) {
		t.Helper()
		v := Volume{Name: "v"}
		for _, path := range paths {
			v.Files = append(v.Files, File{Path: path, Data: []byte(text)})
		}
		if err := spec.PutFiles(dir, &v, true); err != nil {
			t.Fatal(err)
		}
		for _, path := range paths {
			for _, at := range []string{path, filepath.Join(dataLink, path)} {
				if got, err := os.ReadFile(filepath.Join(dir, at)); string(got) != text {
					t.Errorf("%s has %q, want %q: %v", at, got, text, err)
				}
			}
		}
		data, _ = os.Readlink(filepath.Join(dir, dataLink))
		return data
	}
	first := put("old", "key", "tls/crt", "gone", "alone")
	if again := put("old", "key", "tls/crt", "gone", "alone"); first == "" || again != first {
		t.Errorf("the same files have moved from %q to %q", first, again)
	}
	spec.LinkedFiles = false // a volume keeps its layout
	second := put("new", "key", "tls/crt", "alone")
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, e := range entries {
		got = append(got, e.Type().String()[:1]+e.Name())
	}
	if want := []string{"d" + second, "L..data", "-alone", "Lkey", "Ltls"}; second == first || !slices.Equal(got, want) {
		t.Errorf("the volume has %q, want %q", got, want)
	}
}

func TestTheFilesOfARunningPodStayPlain(t *testing.T) {
	dir, v := t.TempDir(), &Volume{Files: []File{{Path: "key"}}}
	for _, spec := range []Spec{{}, {LinkedFiles: true}} {
		if err := spec.PutFiles(dir, v, true); err != nil {
			t.Fatal(err)
		}
	}
	if info, err := os.Lstat(filepath.Join(dir, "key")); err != nil || !info.Mode().IsRegular() {
		t.Errorf("the file is %v: %v", info, err)
	}
}
