package local

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

const (
	// SystemConfig is the configuration file of root's node.
	SystemConfig = "/etc/holon/config.yaml"
	// ConfigEnv names another configuration file, for all commands.
	ConfigEnv = "HOLON_CONFIG"

	configBytesMax = 1 << 20
)

// ConfigFile is where this user's node has its configuration unless told otherwise. It need not exist.
func ConfigFile() string {
	if file := os.Getenv(ConfigEnv); file != "" {
		return file
	}
	if os.Geteuid() == 0 {
		return SystemConfig
	}
	return filepath.Join(UserDir("XDG_CONFIG_HOME", ".config"), "config.yaml")
}

// Setting is one key of a configuration file. Its values are text as written: `name: 007` is not the number 7.
type Setting struct {
	Key    string
	Values []string // none if the key has no value
	Line   int
}

// ReadConfig reads the settings of a file in their order. It knows the file's form, but not which keys there are.
func ReadConfig(file string) ([]Setting, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, configBytesMax+1))
	if err != nil {
		return nil, err
	}
	if len(text) > configBytesMax {
		return nil, fmt.Errorf("%s is too large to be a configuration file", file)
	}
	settings, err := parseConfig(text)
	if err != nil {
		return nil, fmt.Errorf("%s:%w", file, err)
	}
	return settings, nil
}

// parseConfig fails with an error that begins with a line number.
func parseConfig(text []byte) (settings []Setting, err error) {
	for documents := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var document yaml.Node
		if err := documents.Decode(&document); errors.Is(err, io.EOF) {
			return settings, nil
		} else if err != nil {
			return nil, syntaxError(text, err)
		}
		top := document.Content[0]
		if top.Kind != yaml.MappingNode && !isNull(top) {
			return nil, fmt.Errorf("%d: expected 'key: value', with a space after the colon", top.Line)
		}
		for pair := range slices.Chunk(top.Content, 2) {
			s, err := parseSetting(pair[0], pair[1])
			if err != nil {
				return nil, err
			}
			if i := slices.IndexFunc(settings, func(other Setting) bool { return other.Key == s.Key }); i >= 0 {
				return nil, fmt.Errorf("%d: %s is already set in line %d", s.Line, s.Key, settings[i].Line)
			}
			settings = append(settings, s)
		}
	}
}

func parseSetting(key, value *yaml.Node) (Setting, error) {
	s := Setting{Key: key.Value, Line: key.Line}
	items := []*yaml.Node{value}
	if value.Kind == yaml.SequenceNode {
		items = value.Content
	}
	for _, item := range items {
		if item.Kind == yaml.AliasNode {
			item = item.Alias
		}
		if item.Kind != yaml.ScalarNode {
			return s, fmt.Errorf("%d: %s cannot have settings nested in it; check the indentation", item.Line, s.Key)
		}
		if !isNull(item) {
			s.Values = append(s.Values, strings.TrimSpace(item.Value))
		}
	}
	return s, nil
}

func isNull(n *yaml.Node) bool { return n.ShortTag() == "!!null" }

var yamlPrefix = regexp.MustCompile(`^yaml: (line \d+: )?`)

// syntaxLinesMax bounds the search for the line of a syntax error, which parses the file once for each line.
const syntaxLinesMax = 1000

// syntaxError blames the line that follows the longest valid beginning of the file. The parser's own number is
// often that of the enclosing block, or missing.
func syntaxError(text []byte, err error) error {
	lines := bytes.SplitAfterN(text, []byte("\n"), syntaxLinesMax)
	good := len(lines) - 1
	for good > 0 && !isYAML(bytes.Join(lines[:good], nil)) {
		good--
	}
	why := yamlPrefix.ReplaceAllString(err.Error(), "") + "; write 'key: value', and start every key in the same column"
	switch line := lines[good]; {
	case !utf8.Valid(line) || bytes.IndexByte(line, 0) >= 0:
		why = "this is not UTF-8; save the file as UTF-8"
	case bytes.HasPrefix(bytes.TrimLeft(line, " "), []byte("\t")):
		why = "YAML cannot be indented with tabs; use spaces"
	case bytes.ContainsRune(line, '\u00a0'):
		why = "this line has a no-break space; replace it with a plain one"
	}
	return fmt.Errorf("%d: %s", good+1, why)
}

func isYAML(text []byte) bool {
	for documents := yaml.NewDecoder(bytes.NewReader(text)); ; {
		if err := documents.Decode(new(yaml.Node)); err != nil {
			return errors.Is(err, io.EOF)
		}
	}
}

// configuredDataDir is the data directory that the configuration file names, if any. Faults of the file are
// reported by the commands that start or remove a node.
func configuredDataDir() string {
	settings, _ := ReadConfig(ConfigFile())
	for _, s := range settings {
		if s.Key == "data-dir" && len(s.Values) == 1 && filepath.IsAbs(s.Values[0]) {
			return s.Values[0]
		}
	}
	return ""
}
