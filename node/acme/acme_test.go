package acme

import "testing"

// TestPages: any node can say what a server wants to read, knowing nothing of the order.
func TestPages(t *testing.T) {
	key, err := NewKey()
	if err != nil {
		t.Fatal(err)
	}
	thumb, err := Thumbprint(key)
	if err != nil || thumb == "" {
		t.Fatal(thumb, err)
	}
	for path, want := range map[string]string{Path + "abc": "abc." + thumb, Path: "", Path + "a/b": "", Path + "<b>": "", Path + "a\n": "", "/abc": ""} {
		if page, ok := Page(path, thumb); ok != (want != "") || ok && page != want {
			t.Errorf("%s: %q %v", path, page, ok)
		}
	}
	if _, ok := Page(Path+"abc", ""); ok {
		t.Error("it answers without an account")
	}
	if _, err := Thumbprint([]byte("no key")); err == nil {
		t.Error("it takes anything for a key")
	}
}
