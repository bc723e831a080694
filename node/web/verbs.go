package web

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// A command is what the child process runs.
type command struct {
	args  []string
	stdin []byte
	// secrets are further inputs that must not show in a list of processes. The first is file descriptor 3 of the child.
	secrets [][]byte
}

// A verb is a command line that the page may ask for. The page only fills in its fields, and each of those has a fixed place: after
// "--", or after the "=" of a flag. No field is the name of a file.
type verb struct {
	line   string
	fields []field
}

type field struct {
	name     string
	as       passing
	flag     string
	valid    string // a pattern; empty for a secret, which the command judges
	required bool
}

type passing int

const (
	argument    passing = iota
	flagValue           // --flag=VALUE
	flagAlone           // --flag, for the value "true"
	secretStdin         // "-" as an argument
	secretFile          // --flag=FILE, where that is stdin or another descriptor
)

const fieldBytesMax = 16 << 10

// These are compiled for each request. Some take a megabyte, which every process of holon would otherwise carry.
const (
	aName     = `^[a-zA-Z0-9][\w.-]{0,252}$`
	aYes      = `^true$`
	seconds   = `^[1-9]\d{0,3}s$`
	anImage   = `^[a-zA-Z0-9][\w./-]{0,252}=[a-zA-Z0-9][\w./:@-]{0,500}$`
	aTarget   = `^(dir|s3|sftp):[^\x00-\x1f]{1,1000}$`
	aSchedule = `^[\w@*/, -]{1,100}$`
	aKeyID    = `^[!-~]{1,256}$`
	aHostKey  = `^SHA256:[a-zA-Z0-9+/]{43}$`
	addresses = `^[^\s"\x00]{3,1000}$`
)

var hasPassword = regexp.MustCompile(`^\w+:(\w+:)?(//)?[^/@:]*:[^/@]*@`)

func ofApp(line string, more ...field) verb {
	return verb{line, append([]field{
		{name: "namespace", as: flagValue, flag: "namespace", valid: aName, required: true},
		{name: "app", valid: aName, required: true},
	}, more...)}
}

var verbs = map[string]verb{
	"start": ofApp("apps start"),
	"stop":  ofApp("apps stop"),
	"check": ofApp("apps update --check"),
	"update": ofApp("apps update --yes",
		field{name: "image", as: flagValue, flag: "image", valid: anImage},
		field{name: "timeout", as: flagValue, flag: "timeout", valid: seconds},
		field{name: "noBackup", as: flagAlone, flag: "no-backup", valid: aYes}),
	"rollback": ofApp("apps rollback --yes", field{name: "data", as: flagAlone, flag: "data", valid: aYes}),
	"drill":    ofApp("drill --restore --yes"),
	"backup-to": {"backup to", []field{
		{name: "url", valid: aTarget, required: true},
		{name: "schedule", as: flagValue, flag: "schedule", valid: aSchedule},
		{name: "keyID", as: flagValue, flag: "s3-key-id", valid: aKeyID},
		{name: "hostKey", as: flagValue, flag: "host-key", valid: aHostKey},
		{name: "password", as: secretFile, flag: "password-file"},
		{name: "key", as: secretFile, flag: "s3-secret-file"},
		{name: "sshKey", as: secretFile, flag: "ssh-key"},
		{name: "sshPassword", as: secretFile, flag: "ssh-password-file"},
	}},
	"notify-add": {"notify add", []field{
		{name: "type", valid: aName, required: true},
		{name: "url", as: secretStdin, required: true},
		{name: "name", as: flagValue, flag: "name", valid: aName},
		{name: "to", as: flagValue, flag: "to", valid: addresses},
		{name: "password", as: secretFile, flag: "password-file"},
	}},
	"notify-test": {"notify test", []field{{name: "name", valid: aName, required: true}}},
	"notify-rm":   {"notify rm", []field{{name: "name", valid: aName, required: true}}},
}

// commandOf makes the command for what the page has posted: without a verb a Paste, and else the verb's fields as a JSON object of strings.
func commandOf(name string, body []byte) (c command, err error) {
	if name == "" {
		return command{args: []string{"apply", "--pasted"}, stdin: body}, nil
	}
	v, known := verbs[name]
	if !known {
		return c, fmt.Errorf("the console has no command %q; reload the page", name)
	}
	var values map[string]string
	if err := json.NewDecoder(bytes.NewReader(body)).Decode(&values); err != nil {
		return c, fmt.Errorf("the fields cannot be read: %w", err)
	}
	c.args = strings.Fields(v.line)
	arguments := []string{"--"}
	for _, f := range v.fields {
		value := values[f.name]
		delete(values, f.name)
		if err := f.check(value); err != nil {
			return command{}, err
		}
		switch {
		case value == "":
		case f.as == argument:
			arguments = append(arguments, value)
		case f.as == flagValue:
			c.args = append(c.args, "--"+f.flag+"="+value)
		case f.as == flagAlone:
			c.args = append(c.args, "--"+f.flag)
		case f.as == secretStdin:
			arguments, c.stdin = append(arguments, "-"), []byte(value)
		case c.stdin == nil:
			c.args, c.stdin = append(c.args, "--"+f.flag+"=-"), []byte(value)
		default:
			c.args = append(c.args, fmt.Sprintf("--%s=/proc/self/fd/%d", f.flag, 3+len(c.secrets)))
			c.secrets = append(c.secrets, []byte(value))
		}
	}
	if len(values) > 0 {
		return command{}, fmt.Errorf("%s has no field %q", name, slices.Min(slices.Collect(maps.Keys(values))))
	}
	c.args = append(c.args, arguments...)
	return c, nil
}

// check never quotes a value, since that may be a password in the wrong place.
func (f *field) check(value string) error {
	switch {
	case value == "" && f.required:
		return fmt.Errorf("the %s is missing", f.name)
	case len(value) > fieldBytesMax:
		return fmt.Errorf("the %s is longer than %d KiB", f.name, fieldBytesMax>>10)
	case value == "" || f.valid == "":
		return nil
	case !regexp.MustCompile(f.valid).MatchString(value):
		return fmt.Errorf("the %s is not valid; look for a typing mistake", f.name)
	case f.valid == aTarget && hasPassword.MatchString(value):
		return fmt.Errorf("the %s has a password in it; put that into its own field", f.name)
	}
	return nil
}
