package manifests

import (
	"strings"
	"testing"
	"unicode/utf16"
)

// inUTF16 is what Windows programs save: the byte of the lower order first, or last.
func inUTF16(text string, lowFirst bool) string {
	var out strings.Builder
	for _, u := range utf16.Encode([]rune(text)) {
		pair := []byte{byte(u >> 8), byte(u)}
		if lowFirst {
			pair[0], pair[1] = pair[1], pair[0]
		}
		out.Write(pair)
	}
	return out.String()
}

func TestTextIsReadInEveryUnicodeEncoding(t *testing.T) {
	const text = "# Köln \U0001f3f0\na: 1\n"
	for name, data := range map[string]string{
		"UTF-8":                   text,
		"UTF-8 with a mark":       "\ufeff" + text,
		"UTF-16LE with a mark":    inUTF16("\ufeff"+text, true),
		"UTF-16BE with a mark":    inUTF16("\ufeff"+text, false),
		"UTF-16LE without a mark": inUTF16(text, true),
		"UTF-16BE without a mark": inUTF16(text, false),
	} {
		if got, err := ReadText("f", []byte(data)); err != nil || string(got) != text {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	if got, err := ReadText("f", nil); err != nil || len(got) > 0 {
		t.Errorf("an empty file: %q, %v", got, err)
	}
}

func TestOtherTextIsRefused(t *testing.T) {
	for name, tc := range map[string]struct{ data, want string }{
		"Windows-1252":   {"a: 1\ncity: K\xf6ln\n", "f:2: the byte 0xf6 is not UTF-8; save the file as UTF-8"},
		"cut off":        {inUTF16("\ufeffa: 1", true) + "x", "f is invalid UTF-16; save the file as UTF-8"},
		"half a letter":  {"\xff\xfea\x00\x00\xd8", "f is invalid UTF-16; save the file as UTF-8"},
		"not text":       {"abc\n\x00\x01", "f:2: zero byte: the file is not text, or not UTF-8; save it as UTF-8"},
		"UTF-32":         {"\xff\xfe\x00\x00a\x00\x00\x00", "f:1: zero byte"},
		"U+FFFD is text": {"\ufffd\x00", "f:1: zero byte"},
	} {
		if got, err := ReadText("f", []byte(tc.data)); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: %q, %v, want %q", name, got, err, tc.want)
		}
	}
}
