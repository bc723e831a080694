package daemon

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"holon/cmd/holon/local"
	"holon/cmd/holon/term"
)

// configured loads a command line on a machine whose configuration file has this text.
func configured(t *testing.T, text string, args ...string) (*options, error) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "config.yaml")
	must(t, os.WriteFile(file, []byte(text), 0o600))
	t.Setenv(local.ConfigEnv, file)
	t.Setenv(local.DataDirEnv, "")
	o := newOptions("")
	must(t, o.flags.Parse(args))
	return o, o.load()
}

func TestConfigAsPeopleSaveIt(t *testing.T) {
	const plain = "name: 007\nno-introduce: true\nlisten:\n  - /ip4/127.0.0.1/tcp/1\ntunnel-port: 7\nprofile:\n"
	for form, text := range map[string]string{
		"plain":      plain,
		"Notepad":    "\ufeff" + strings.ReplaceAll(strings.TrimSpace(plain), "\n", "\r\n"),
		"PowerShell": "\xff\xfe" + strings.Join(strings.Split(plain, ""), "\x00") + "\x00",
		"markers":    "---\n# ours\n" + plain + "---\n",
		"indented":   " " + strings.ReplaceAll(plain, "\n", " \n "),
		"loose":      "name: '007' # Bond\nno-introduce: Yes\nlisten: /ip4/127.0.0.1/tcp/1\ntunnel-port:\t\"7\"\n",
		"JSON":       `{"name": "007", "no-introduce": true, "listen": ["/ip4/127.0.0.1/tcp/1"], "tunnel-port": 7}`,
	} {
		o, err := configured(t, text)
		if err != nil || o.name != "007" || !o.noIntroduce || !o.local() || o.tunnelPort != 7 || o.profile != "lan" {
			t.Errorf("%s: %+v, %v", form, o, err)
		}
	}
}

func TestIngressSettings(t *testing.T) {
	for text, want := range map[string]string{
		"": "{false 0 0 []}", "ingress-ports: none": "{true 0 0 []}", "ingress-ports: [8080, 8443]": "{false 8080 8443 []}",
		"ingress-ports: 8080,8443": "{false 8080 8443 []}", "trusted-proxies: 192.0.2.1, 10.1.2.3/8": "{false 0 0 [192.0.2.1/32 10.0.0.0/8]}",
	} {
		if o, err := configured(t, text); err != nil || fmt.Sprint(o.web) != want {
			t.Errorf("%s: %v, %v", text, o.web, err)
		}
	}
}

func TestConfigErrorsNameTheLine(t *testing.T) {
	for line, want := range map[string]string{
		"dataDir: /x":             `unknown key "dataDir", did you mean "data-dir"?`,
		"install: true":           "install can only be given on the command line",
		"testnet-control: on":     "testnet-control can only be given on the command line",
		"name: b":                 "name is already set in line 2",
		"profile: wan":            `profile "wan" is not lan or edge`,
		"profile: [lan, b]":       "profile takes one value",
		"profile: {a: b}":         "profile cannot have settings nested in it",
		"verbose: maybe":          `verbose "maybe" is not true or false`,
		"tunnel-port: 70000":      `tunnel-port "70000" is not a port number`,
		"data-dir: ~/holon":       `data-dir "~/holon" is not an absolute path`,
		"api-listen: 6443":        `api-listen "6443" is not an address`,
		"listen: 0.0.0.0:1":       `listen "0.0.0.0:1" is not a multiaddr`,
		"pod-range: 10.0.0.0":     `pod-range "10.0.0.0"`,
		"ingress-ports: 80":       `ingress-ports "80" is not two ports`,
		"ingress-ports: [80, 80]": `ingress-ports "80,80" is not two ports`,
		"trusted-proxies: lan":    `trusted-proxies "lan" is not an address or a network`,
		"join: hello":             "join: this is not a join token",
		"profile=edge":            "could not find expected ':'",
		" profile: edge":          "mapping values are not allowed",
		"profile: 'edge":          "found unexpected end of stream",
		"\tprofile: edge":         "YAML cannot be indented with tabs",
		"profile:\u00a0edge":      "this line has a no-break space",
		"# B\xfcro":               "this is not UTF-8",

		"join:\ndata-dir: /nowhere": "join is empty",
	} {
		_, err := configured(t, "# ours\nname: a\n"+line+"\nruntime: process\n")
		if !errors.As(err, new(term.UsageError)) || !strings.Contains(err.Error(), "config.yaml:3: "+want) {
			t.Errorf("%q: %v, want line 3: %s", line, err, want)
		}
	}
}

func TestWhatWinsOverTheConfig(t *testing.T) {
	const text = "profile: edge\nlisten: [/ip4/127.0.0.1/tcp/1]\ndata-dir: /srv/holon\n"
	o, err := configured(t, text, "--profile", "lan", "--listen", "/ip4/127.0.0.1/tcp/2")
	if err != nil || o.profile != "lan" || !slices.Equal(o.listen, []string{"/ip4/127.0.0.1/tcp/2"}) || o.dataDir != "/srv/holon" {
		t.Errorf("with flags: %+v, %v", o, err)
	}
	if dir := local.DataDir(); dir != "/srv/holon" {
		t.Errorf("other commands look for the node in %s", dir)
	}
	if o, err := configured(t, text, "--config", os.DevNull); err != nil || o.profile != "lan" || o.dataDir == "/srv/holon" {
		t.Errorf("with another file: %+v, %v", o, err)
	}
	if o, err := configured(t, text, "--testnet-control"); err != nil || o.profile != "lan" {
		t.Errorf("in a testnet: %+v, %v", o, err)
	}
	if _, err := configured(t, text, "--config", filepath.Join(t.TempDir(), "none")); err == nil {
		t.Error("a file that was named is missing, and nothing is said")
	}
}

func TestEveryLineOfTheSampleWorks(t *testing.T) {
	sample := SampleConfig()
	if o, err := configured(t, sample); err != nil || o.hostIP != "" {
		t.Errorf("as installed: %+v, %v", o, err)
	}
	all := regexp.MustCompile(`(?m)^#(\S)`).ReplaceAllString(strings.Replace(sample, "#join", "# join", 1), "$1")
	if o, err := configured(t, all); err != nil || o.name != "shop1" || o.apiListen != ":6443" || strings.Contains(all, ": \n") {
		t.Errorf("%+v, %v from\n%s", o, err, all)
	}
}

func TestAdvertiseSettings(t *testing.T) {
	if o, err := configured(t, "advertise: Shop.Example.org.\ndoor-port: 6485"); err != nil || o.advertise != "shop.example.org" || o.doorPort != 6485 {
		t.Errorf("%+v, %v", o, err)
	}
	for text, want := range map[string]string{
		"advertise: shop.example.org:7000":                          `:1: advertise "shop.example.org:7000" has a port`,
		"listen: /ip4/127.0.0.1/tcp/1\nadvertise: shop.example.org": ":2: advertise has no effect",
	} {
		if _, err := configured(t, text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q gives %v", text, err)
		}
	}
}
