package follow

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
	"holon/crdt/state"
)

const credentialBytesMax = 256 << 10

// Credentials are the flags for a source's Secret. What is secret comes from files, since every user can see a command line.
type Credentials struct{ username, passwordFile, caFile, keyFile, hostKey string }

// AddFlags adds --username, --password-file, --ca, --ssh-key and --host-key.
func (k *Credentials) AddFlags(f *pflag.FlagSet) {
	f.StringVar(&k.username, "username", "", "user for HTTPS (default: git)")
	f.StringVar(&k.passwordFile, "password-file", "", "read the password or token for HTTPS from `FILE`; - is stdin")
	f.StringVar(&k.caFile, "ca", "", "`FILE` with the CA certificate of an HTTPS server that has its own")
	f.StringVar(&k.keyFile, "ssh-key", "", "`FILE` with a private key that has no passphrase")
	f.StringVar(&k.hostKey, "host-key", "", "the SSH server's `KEY`, or its fingerprint SHA256:... (default: the one that it presents)")
}

// Given reports whether any of the flags was.
func (k *Credentials) Given() bool { return *k != Credentials{} }

// Read returns the Secret's data, or nil to keep what is stored.
func (k *Credentials) Read(ctx context.Context, a *client.App, remote state.GitRemote, stored bool) (map[string][]byte, error) {
	switch ssh := remote.Scheme == "ssh"; {
	case !k.Given() && (stored || !ssh):
		return nil, nil
	case remote.Scheme != "https" && k.username+k.passwordFile+k.caFile != "":
		return nil, term.Usagef("--username, --password-file and --ca are only for https:// URLs")
	case !ssh && k.keyFile+k.hostKey != "":
		return nil, term.Usagef("--ssh-key and --host-key are only for SSH")
	case ssh && k.keyFile == "":
		return nil, term.Usagef("SSH needs --ssh-key, such as a read-only deploy key of the repository")
	case k.username != "" && k.passwordFile == "":
		return nil, term.Usagef("--username needs --password-file")
	}
	data := map[string][]byte{}
	if k.username != "" {
		data[state.GitUsername] = []byte(k.username)
	}
	var err error
	for key, file := range map[string]string{state.GitPassword: k.passwordFile, state.GitCACert: k.caFile, state.GitSSHKey: k.keyFile} {
		if file == "" {
			continue
		}
		if data[key], err = readFile(a.In, file); err != nil {
			return nil, err
		}
	}
	if remote.Scheme != "ssh" {
		return data, nil
	}
	if !bytes.Contains(data[state.GitSSHKey], []byte("PRIVATE KEY")) {
		return nil, fmt.Errorf("%s is not a private key; name the file without .pub", k.keyFile)
	}
	key, err := k.pin(ctx, a, remote)
	host := remote.Host
	if cmp.Or(remote.Port, "22") != "22" {
		host = "[" + host + "]:" + remote.Port
	}
	data[state.GitKnownHosts] = []byte(host + " " + key + "\n")
	return data, err
}

// CredentialsFit reports whether the credentials that were stored for a URL may go to a new remote. Those of one host are not for another.
func CredentialsFit(url string, remote state.GitRemote) bool {
	before, _ := state.ParseGitURL(url) // one that cannot be read fits nothing
	return before.Host == remote.Host && before.Scheme == remote.Scheme
}

// WarnIfPlain says what a stranger could do, if the remote's protocol does not authenticate the server.
func WarnIfPlain(a *client.App, remote state.GitRemote, harm string) {
	if remote.Scheme == "http" || remote.Scheme == "git" {
		a.Warn(remote.Scheme + ":// is not authenticated: anyone who can tamper with the connection can " + harm)
	}
}

func readFile(in io.Reader, name string) ([]byte, error) {
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		in = f
	}
	data, err := io.ReadAll(io.LimitReader(in, credentialBytesMax+1))
	if err == nil && (len(data) > credentialBytesMax || len(bytes.TrimSpace(data)) == 0) {
		err = fmt.Errorf("%s is empty, or too large to be a credential", name)
	}
	return bytes.TrimSpace(data), err
}

// pin returns the host key as "TYPE KEY". A server whose key was not named is trusted as ssh trusts a new one.
func (k *Credentials) pin(ctx context.Context, a *client.App, remote state.GitRemote) (string, error) {
	if words := strings.Fields(k.hostKey); len(words) >= 2 {
		return words[0] + " " + words[1], nil
	}
	out, err := exec.CommandContext(ctx, "ssh-keyscan", "-p", cmp.Or(remote.Port, "22"), "--", remote.Host).Output()
	var keys, fingerprints []string
	for _, line := range slices.Backward(slices.Sorted(strings.Lines(string(out)))) {
		if words := strings.Fields(line); len(words) == 3 && words[0] != "#" {
			blob, _ := base64.StdEncoding.DecodeString(words[2])
			sum := sha256.Sum256(blob)
			keys, fingerprints = append(keys, words[1]+" "+words[2]), append(fingerprints, "SHA256:"+base64.RawStdEncoding.EncodeToString(sum[:]))
		}
	}
	switch named := slices.Index(fingerprints, k.hostKey); {
	case len(keys) == 0:
		return "", fmt.Errorf("ssh-keyscan got no host key from %s (%v); give the key itself: --host-key 'ssh-ed25519 AAAA...'", remote.Host, err)
	case named >= 0:
		return keys[named], nil
	case k.hostKey != "":
		return "", fmt.Errorf("%s has no host key %s, only %s", remote.Host, k.hostKey, strings.Join(fingerprints, ", "))
	}
	best := max(0, slices.IndexFunc(keys, func(key string) bool { return strings.HasPrefix(key, "ssh-ed25519 ") }))
	term.Fprintf(a.Err, "The host key of %s is %s %s\n", remote.Host, strings.Fields(keys[best])[0], fingerprints[best])
	return keys[best], cli.Question{Text: "Trust it, and no other from now on?"}.Ask(ctx, a)
}
