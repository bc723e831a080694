package saved

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"holon/testnet/golden"
)

func shop() *Project {
	return &Project{
		Directory: "/srv/shop", Place: "n1:/srv/shop:7", Compose: []string{"/srv/shop/compose.yaml"}, Variables: map[string]string{"PASSWORD": "sesame"},
		Files: map[string]File{
			"/srv/shop/compose.yaml": {Data: []byte("services: {}\n"), Mode: 0o644},
			"/srv/shop/conf/site":    {Data: []byte("listen 80;\n"), Mode: 0o640, UID: 33, GID: 33, Mounted: true},
			"/etc/shop.env":          {Data: []byte("A=1\n"), Mode: 0o600},
		},
	}
}

func TestGolden(t *testing.T) {
	golden.Check(t, golden.Format{
		Name: "project.v1",
		Make: func(*testing.T) []byte { return shop().Pack() },
		Read: func(b []byte) (string, error) {
			p, err := Unpack(b)
			return fmt.Sprintf("%+v\n", p), err
		},
	})
}

func TestAProjectIsAFileSystem(t *testing.T) {
	if err := fstest.TestFS(shop(), "srv/shop/compose.yaml", "srv/shop/conf/site", "etc/shop.env"); err != nil {
		t.Error(err)
	}
}

func TestWritingReplacesNoFile(t *testing.T) {
	dir := t.TempDir()
	edited := filepath.Join(dir, "compose.yaml")
	if err := os.WriteFile(edited, []byte("edited"), 0o644); err != nil {
		t.Fatal(err)
	}
	written, err := shop().WriteTo(dir, "/srv/shop")
	if text, _ := os.ReadFile(edited); string(text) != "edited" || fmt.Sprint(written, err) != "["+dir+"/conf/site] <nil>" {
		t.Errorf("it wrote %v, %v, and the edited file has %q", written, err, text)
	}
}

// FuzzUnpack: whoever may edit the Secret cannot make another user's command write outside its directory.
func FuzzUnpack(f *testing.F) {
	escaping := shop()
	escaping.Files["/../../outside"] = File{}
	f.Add(shop().Pack())
	f.Add(escaping.Pack())
	f.Fuzz(func(t *testing.T, packed []byte) {
		p, err := Unpack(packed)
		if err != nil {
			return
		}
		for name := range p.Files {
			if !strings.HasPrefix(filepath.Join("/scratch", name)+"/", "/scratch/") {
				t.Errorf("it takes the name %q", name)
			}
		}
	})
}
