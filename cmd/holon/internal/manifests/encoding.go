package manifests

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"unicode/utf16"
	"unicode/utf8"
)

// byteOrderMark begins what many Windows programs save, and says nothing in UTF-8.
var byteOrderMark = []byte("\ufeff")

// ReadText gives the text of a manifest or patch in UTF-8, whatever editor or shell wrote it:
// PowerShell's > makes UTF-16. What cannot be told for sure is refused, not guessed.
func ReadText(name string, data []byte) ([]byte, error) {
	text := data
	if order := orderOfUTF16(data); order != nil {
		var ok bool
		if text, ok = fromUTF16(order, data); !ok {
			return nil, fmt.Errorf("%s is invalid UTF-16; save the file as UTF-8", name)
		}
	}
	if at := bytes.IndexByte(text, 0); at >= 0 {
		return nil, fmt.Errorf("%s:%d: zero byte: the file is not text, or not UTF-8; save it as UTF-8", name, lineAt(text, at))
	}
	if at := notUTF8At(text); at >= 0 {
		return nil, fmt.Errorf("%s:%d: the byte 0x%02x is not UTF-8; save the file as UTF-8", name, lineAt(text, at), text[at])
	}
	return bytes.TrimPrefix(text, byteOrderMark), nil
}

// orderOfUTF16 is the byte order of UTF-16 text, nil for any other. Without a mark the first
// character tells, which is ASCII in YAML and JSON (YAML 1.2, section 5.2).
func orderOfUTF16(data []byte) binary.ByteOrder {
	switch {
	case len(data) < 2:
		return nil
	case data[0] == 0xff && data[1] == 0xfe, data[0] != 0 && data[1] == 0:
		return binary.LittleEndian
	case data[0] == 0xfe && data[1] == 0xff, data[0] == 0 && data[1] != 0:
		return binary.BigEndian
	}
	return nil
}

// fromUTF16 is not ok if the text is cut off or has half a character in it.
func fromUTF16(order binary.ByteOrder, data []byte) ([]byte, bool) {
	units := make([]uint16, len(data)/2)
	for i := range units {
		units[i] = order.Uint16(data[2*i:])
	}
	text := []byte(string(utf16.Decode(units)))
	return text, len(data)%2 == 0 && slices.Equal(units, utf16.Encode([]rune(string(text))))
}

// notUTF8At is where a text stops being UTF-8; -1: it is all of it.
func notUTF8At(text []byte) int {
	for at := 0; at < len(text); {
		r, n := utf8.DecodeRune(text[at:])
		if r == utf8.RuneError && n == 1 {
			return at
		}
		at += n
	}
	return -1
}

func lineAt(text []byte, at int) int { return 1 + bytes.Count(text[:at], []byte("\n")) }
