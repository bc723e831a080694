package state

import (
	"bytes"
	"compress/flate"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"maps"
	"strings"
)

// A CustomResourceDefinition is stored with the schema of each version compressed, since some have half a megabyte and every node
// keeps them all in memory.
const (
	packedField = "packedSchema"
	// SchemaBytesMax bounds the JSON of one schema.
	SchemaBytesMax = 4 << 20
)

// PackDefinition is the stored form of a CustomResourceDefinition.
func PackDefinition(value map[string]any) (map[string]any, error) {
	return editVersions(value, "schema", packedField, func(schema any) (any, error) {
		text, err := appendJSON(nil, schema, 0)
		if err != nil {
			return nil, err
		} else if len(text) > SchemaBytesMax {
			return nil, fmt.Errorf("a schema has %d bytes, and the limit is %d", len(text), SchemaBytesMax)
		}
		var packed bytes.Buffer
		w, err := flate.NewWriter(&packed, flate.DefaultCompression)
		if err != nil {
			return nil, err
		}
		_, err = w.Write(text)
		err = errors.Join(err, w.Close())
		return base64.StdEncoding.EncodeToString(packed.Bytes()), err
	})
}

// UnpackDefinition is the inverse of PackDefinition.
func UnpackDefinition(stored map[string]any) (map[string]any, error) {
	return editVersions(stored, packedField, "schema", func(packed any) (any, error) {
		text, err := unpack(packed)
		if err != nil {
			return nil, err
		}
		return parse(text)
	})
}

// SchemaOf is the JSON of the field schema of a version, from the stored form of its CustomResourceDefinition.
func SchemaOf(stored map[string]any, version string) ([]byte, error) {
	spec, _ := stored["spec"].(map[string]any)
	versions, _ := spec["versions"].([]any)
	for _, v := range versions {
		if v, _ := v.(map[string]any); v["name"] == version {
			return unpack(v[packedField])
		}
	}
	return nil, fmt.Errorf("there is no version %s", version)
}

func unpack(packed any) ([]byte, error) {
	text, _ := packed.(string)
	return io.ReadAll(io.LimitReader(flate.NewReader(base64.NewDecoder(base64.StdEncoding, strings.NewReader(text))), SchemaBytesMax))
}

// editVersions replaces one field of each version by another. It copies what it changes.
func editVersions(value map[string]any, from, to string, edit func(any) (any, error)) (map[string]any, error) {
	spec, _ := value["spec"].(map[string]any)
	versions, _ := spec["versions"].([]any)
	if len(versions) == 0 {
		return value, nil
	}
	edited := make([]any, len(versions))
	for i := range versions {
		v, _ := versions[i].(map[string]any)
		if v = maps.Clone(v); v[from] != nil {
			var err error
			if v[to], err = edit(v[from]); err != nil {
				return nil, fmt.Errorf("spec.versions[%d].schema: %w", i, err)
			}
			delete(v, from)
		}
		edited[i] = v
	}
	value, spec = maps.Clone(value), maps.Clone(spec)
	value["spec"], spec["versions"] = spec, edited
	return value, nil
}
