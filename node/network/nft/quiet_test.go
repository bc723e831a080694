package nft

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// The library encodes the direction of these keys in four bytes, and the kernel logs "attribute type 3 has an invalid
// length" for each such rule. That log is rate limited and shared by the whole machine, so the test reads the source.
func TestNoRuleReadsATupleFromConntrack(t *testing.T) {
	noisy := regexp.MustCompile(`expr\.CtKey(PROTO)?(SRC|DST)\b`)
	files, err := filepath.Glob("*.go")
	if err != nil || len(files) == 0 {
		t.Fatalf("no source files: %v", err)
	}
	for _, name := range files {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if key := noisy.Find(text); key != nil {
			t.Errorf("%s uses %s, about which the kernel complains", name, key)
		}
	}
}
