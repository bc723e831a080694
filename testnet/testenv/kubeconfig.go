package testenv

import (
	"encoding/base64"
	"strings"
	"testing"
)

// KubeconfigField decodes one base64 field of a kubeconfig.
func KubeconfigField(t testing.TB, text, name string) []byte {
	t.Helper()
	_, rest, found := strings.Cut(text, name+": ")
	line, _, _ := strings.Cut(rest, "\n")
	b, err := base64.StdEncoding.DecodeString(strings.TrimSpace(line))
	if !found || err != nil {
		t.Fatalf("kubeconfig has no %s: %v", name, err)
	}
	return b
}
