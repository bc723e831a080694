package vault

import (
	"encoding/json"
	"fmt"
)

// The files of a snapshot in the repository of a cluster's objects.
const (
	ObjectsFile = "objects.snapshot" // as `holon snapshot save` writes it
	KeysFile    = "keys.json"
)

// KeysBytesMax bounds KeysFile.
const KeysBytesMax = 1 << 20

const keysVersion = 1

type keysFile struct {
	Version  int      `json:"version"`
	DataKeys [][]byte `json:"dataKeys"`
}

// EncodeKeys gives the content of KeysFile for the data keys of Secrets, the oldest first.
func EncodeKeys(dataKeys [][]byte) []byte {
	text, _ := json.Marshal(keysFile{keysVersion, dataKeys}) // numbers and bytes cannot fail
	return text
}

// DecodeKeys is the reverse of EncodeKeys.
func DecodeKeys(text []byte) (dataKeys [][]byte, err error) {
	var f keysFile
	if err := json.Unmarshal(text, &f); err != nil {
		return nil, fmt.Errorf("%s of the backup is damaged: %w", KeysFile, err)
	}
	if f.Version != keysVersion {
		return nil, fmt.Errorf("%s of the backup has version %d, and this holon reads version %d; use a newer one", KeysFile, f.Version, keysVersion)
	}
	return f.DataKeys, nil
}
