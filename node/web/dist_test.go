package web

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"testing"
)

const wireBytesMax = 1_000_000

func TestDistIsBuiltFromTheSource(t *testing.T) {
	sums, err := os.ReadFile("dist/SHA256SUMS")
	if err != nil {
		t.Fatal(err)
	}
	files, wireBytes := 0, 0
	for _, root := range []string{"build.ts", "package-lock.json", "tsconfig.json", "src", "dist"} {
		err := fs.WalkDir(os.DirFS("."), root, func(name string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() || strings.HasSuffix(name, ".test.ts") || name == "dist/SHA256SUMS" {
				return err
			}
			data, err := os.ReadFile(name)
			if !strings.Contains(string(sums), fmt.Sprintf("%x  %s\n", sha256.Sum256(data), name)) {
				t.Errorf("%s has changed since the console was built: run 'make console'", name)
			}
			if files++; root == "dist" {
				wireBytes += len(data)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if listed := strings.Count(string(sums), "\n"); listed != files {
		t.Errorf("the console was built with %d files, and now there are %d: run 'make console'", listed, files)
	}
	if wireBytes > wireBytesMax {
		t.Errorf("the console has %d bytes; at most %d", wireBytes, wireBytesMax)
	}
}
