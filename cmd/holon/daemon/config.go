package daemon

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"holon/cmd/holon/local"
	"holon/cmd/holon/term"
	"holon/crdt/state"
)

// configurable reports whether a flag of `up` is also a key of the configuration file.
func configurable(f *pflag.Flag) bool {
	return !f.Hidden && f.Name != "config" && f.Name != "install"
}

// load fills in what the command line has left open, from the configuration file and then from the host, and checks it all.
func (o *options) load() error {
	dir := cmp.Or(o.dataDir, os.Getenv(local.DataDirEnv))
	applied, err := o.readConfig()
	if err != nil {
		return err
	}
	o.dataDir = cmp.Or(dir, o.dataDir)
	if err = o.complete(); err == nil {
		err = o.checkToken(o.flags.Changed("join") || slices.ContainsFunc(applied, func(s local.Setting) bool { return s.Key == "join" }))
	}
	return blame(err, o.configFile(), applied)
}

func (o *options) configFile() string { return cmp.Or(o.config, local.ConfigFile()) }

// readConfig sets the flags that were not on the command line, and returns the settings that it has used.
func (o *options) readConfig() (applied []local.Setting, err error) {
	if o.control && o.config == "" { // a node of a testnet is not this machine's node
		return nil, nil
	}
	file, named := o.configFile(), o.config != "" || os.Getenv(local.ConfigEnv) != ""
	settings, err := local.ReadConfig(file)
	if err != nil && (named || !errors.Is(err, fs.ErrNotExist)) {
		return nil, term.Usagef("%v", err)
	}
	for _, s := range settings {
		f := o.flags.Lookup(s.Key)
		if f == nil || !configurable(f) {
			return nil, term.Usagef("%s:%d: %s", file, s.Line, o.unknownKey(s.Key))
		}
		if f.Changed {
			continue
		}
		if err := setFlag(f, s.Values); err != nil {
			return nil, term.Usagef("%s:%d: %s %v", file, s.Line, s.Key, err)
		}
		applied = append(applied, s)
	}
	return applied, nil
}

// blame turns a complaint about a flag, which begins with its name, into one about the line that has set it.
func blame(err error, file string, applied []local.Setting) error {
	if !errors.As(err, new(term.UsageError)) {
		return err
	}
	flag, _, _ := strings.Cut(err.Error(), " ")
	for _, s := range applied {
		if strings.TrimSuffix(flag, ":") == "--"+s.Key {
			return term.Usagef("%s:%d: %s", file, s.Line, strings.TrimPrefix(err.Error(), "--"))
		}
	}
	return err
}

func (o *options) unknownKey(key string) string {
	if o.flags.Lookup(key) != nil {
		return fmt.Sprintf("%s can only be given on the command line", key)
	}
	var keys []string
	o.flags.VisitAll(func(f *pflag.Flag) {
		if configurable(f) {
			keys = append(keys, f.Name)
		}
	})
	return fmt.Sprintf("unknown key %q%s", key, term.Suggest(strings.ToLower(key), keys))
}

// booleans are the words of YAML 1.1 that people still write.
var booleans = map[string]string{"yes": "true", "on": "true", "no": "false", "off": "false"}

// setFlag leaves f.Changed alone, which goes on saying what was on the command line.
func setFlag(f *pflag.Flag, values []string) error {
	if list, ok := f.Value.(pflag.SliceValue); ok {
		return list.Replace(values)
	}
	if len(values) == 0 {
		return nil
	}
	if len(values) > 1 {
		return errors.New("takes one value, not a list")
	}
	switch value := values[0]; {
	case f.Name == "data-dir" && !filepath.IsAbs(value):
		return fmt.Errorf("%q is not an absolute path", value)
	case f.Value.Type() == "bool":
		if f.Value.Set(cmp.Or(booleans[strings.ToLower(value)], value)) != nil {
			return fmt.Errorf("%q is not true or false", value)
		}
	case f.Value.Type() == "uint16":
		if f.Value.Set(value) != nil {
			return fmt.Errorf("%q is not a port number", value)
		}
	default:
		return f.Value.Set(value)
	}
	return nil
}

const sampleHead = `# Settings of this machine's holon node. The keys are the flags of 'holon up',
# and a flag on the command line wins over this file.
#
# To use a setting, remove the '#' before it. Then run 'systemctl restart holon';
# the pods keep running.
`

// sampleValues are shown for the flags that have no fixed default.
var sampleValues = map[string]string{
	"advertise":       "shop.example.org",
	"device":          "[/dev/ttyS0, example.org/meter=/dev/ttyUSB*]",
	"door-port":       "6475",
	"data-dir":        local.SystemDataDir,
	"host-ip":         "192.0.2.10",
	"ingress-ports":   "[80, 443]",
	"trusted-proxies": "[192.0.2.1, 10.0.0.0/8]",
	"join":            "holon1.AAAA...",
	"label":           "[topology.kubernetes.io/zone=shop1, disk=ssd]",
	"listen":          "[/ip4/0.0.0.0/udp/7946/quic-v1, /ip4/0.0.0.0/tcp/7946]",
	"name":            "shop1",
	"pod-range":       state.PodRange.String(),
	"podman-url":      "unix:///run/podman/podman.sock",
	"service-range":   state.ServiceRange.String(),
}

const sampleColumns = 80

// SampleConfig is the configuration file as packages install it: every key, explained and commented out.
func SampleConfig() string {
	var b strings.Builder
	b.WriteString(sampleHead)
	newOptions("").flags.VisitAll(func(f *pflag.Flag) {
		if !configurable(f) {
			return
		}
		line := "#"
		for word := range strings.FieldsSeq(strings.ToUpper(f.Usage[:1]) + f.Usage[1:] + ".") {
			if len(line)+1+len(word) > sampleColumns {
				b.WriteString("\n" + line)
				line = "#"
			}
			line += " " + word
		}
		fmt.Fprintf(&b, "\n%s\n#%s: %s\n", line, f.Name, cmp.Or(sampleValues[f.Name], f.DefValue))
	})
	return b.String()
}
