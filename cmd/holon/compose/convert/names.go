package convert

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
)

const digestLength = 10

var notInNames = regexp.MustCompile(`[^a-z0-9-]`)

// Name turns a name of Compose into one that every kind of object may have: my_DB becomes my-db.
func Name(written string) string {
	name := notInNames.ReplaceAllString(strings.ToLower(written), "-")
	if name == "" || name[0] < 'a' {
		name = "x" + name
	}
	if len(name) > validation.DNS1035LabelMaxLength {
		name = name[:validation.DNS1035LabelMaxLength-digestLength] + digest(written)
	}
	return strings.TrimRight(name, "-")
}

// LabelValue is the name of a project or a service in a label: as written, where a label can hold that.
func LabelValue(written string) string {
	if len(validation.IsValidLabelValue(written)) == 0 {
		return written
	}
	return Name(written)
}

// BuiltImage is the name, without a tag, of the images that are built for a service.
func BuiltImage(project, service string) string {
	return "localhost/" + Name(project) + "/" + Name(service)
}

// resolves reports whether the cluster's DNS, which reads an underscore as a hyphen, finds Name(written) as written.
func resolves(written string) bool {
	return Name(written) == strings.ReplaceAll(strings.ToLower(written), "_", "-")
}

// reserveNames gives each service its own name before any can take it as an alias.
func (c *converter) reserveNames() {
	for _, name := range sortedKeys(c.all) {
		if other, taken := c.owners[Name(name)]; taken {
			c.note(collision("services", name, other))
		}
		c.owners[Name(name)] = name
	}
}

func collision(section, name, other string) Note {
	text := fmt.Sprintf("%s and %s would have the same name in the cluster; rename one", other, name)
	return Note{Path: []string{section, name}, Text: text, Fatal: true}
}

func digest(values ...any) string {
	sum := sha256.Sum256([]byte(encode(values)))
	return hex.EncodeToString(sum[:])[:digestLength]
}

func encode(value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err) // only strings, bytes and API types are passed
	}
	return string(text)
}
