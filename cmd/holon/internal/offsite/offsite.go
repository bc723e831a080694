// Package offsite reads what a place of backups is opened with: its password, credentials and host key.
// `holon backup to` and `holon restore` share it, so that both take the same flags and variables.
package offsite

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"strings"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/node/api/holonv1"
)

// secretBytesMax bounds a file with a password, a key or certificates.
const secretBytesMax = 256 << 10

// Help describes the URLs and their credentials, for the long help of a command.
const Help = `  dir:NODE:/PATH             a directory on a node
  s3:https://HOST/BUCKET     with $AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY
  sftp:USER@HOST:PATH        with --ssh-key or --ssh-password-file
  sftp://USER@HOST:PORT//ABSOLUTE/PATH`

// A setting is one value of a target's Secret. A flag wins over the environment. Secrets have flags only for files,
// since every user of a machine can see a command line.
type setting struct {
	key, scheme string // no scheme: of every URL
	flag, usage string
	source      source
	env         []string
}

type source int

const (
	literal source = iota
	trimmed        // a file, without the space around its text
	wholeFile
)

var settings = []setting{
	{state.BackupPassword, "", "password-file", "read the password of the backups from `FILE`; - is stdin (default: $RESTIC_PASSWORD_FILE, $RESTIC_PASSWORD)", trimmed, []string{"RESTIC_PASSWORD"}},
	{state.BackupAccessKeyID, "s3", "s3-key-id", "access key `ID` (default: $AWS_ACCESS_KEY_ID)", literal, []string{"AWS_ACCESS_KEY_ID"}},
	{state.BackupAccessKey, "s3", "s3-secret-file", "read the secret access key from `FILE` (default: $AWS_SECRET_ACCESS_KEY)", trimmed, []string{"AWS_SECRET_ACCESS_KEY"}},
	{state.BackupRegion, "s3", "s3-region", "`REGION` of the bucket (default: $AWS_DEFAULT_REGION, $AWS_REGION, or ask the server)", literal, []string{"AWS_DEFAULT_REGION", "AWS_REGION"}},
	{state.BackupCACert, "s3", "s3-ca", "`FILE` with the CA certificate of an S3 server that has its own", wholeFile, nil},
	{state.BackupSSHKey, "sftp", "ssh-key", "`FILE` with a private key that has no passphrase", wholeFile, nil},
	{state.BackupSSHPassword, "sftp", "ssh-password-file", "read the SSH user's password from `FILE`", trimmed, nil},
}

// Flags are the flags of one command.
type Flags struct {
	values  map[string]*string // by the key of the setting
	hostKey string
}

// AddFlags adds the flags for the password, the credentials and the host key.
func AddFlags(c *cobra.Command) *Flags {
	f := &Flags{values: map[string]*string{}}
	for _, s := range settings {
		f.values[s.key] = c.Flags().String(s.flag, "", s.usage)
	}
	c.Flags().StringVar(&f.hostKey, "host-key", "", "the SFTP server's `KEY`, or its fingerprint SHA256:... (default: the one that it presents)")
	return f
}

// Open is all that a command needs which reads backups: it asks a terminal for what the flags and the
// environment lack, including the password.
func (f *Flags) Open(ctx context.Context, a *client.App, c *client.Client, url string) (holonv1.BackupAccess, error) {
	place, err := Locate(ctx, c, url)
	if err != nil {
		return holonv1.BackupAccess{}, err
	}
	access, err := f.Access(ctx, a, place, holonv1.BackupAccess{})
	if err != nil {
		return access, err
	}
	return access, ask(ctx, a, access.Secret, state.BackupPassword, "Password of the backups: ",
		"the backups need their password; give it with --password-file or $RESTIC_PASSWORD")
}

// Locate has the node read a URL, and ask an SFTP server for its host key.
func Locate(ctx context.Context, c *client.Client, url string) (place holonv1.BackupPlace, err error) {
	err = Post(ctx, c, holonv1.LocateBackupsPath, holonv1.BackupAccess{URL: url}, &place)
	return place, err
}

// Post sends a request to one of the routes of backups.
func Post(ctx context.Context, c *client.Client, path string, request, answer any) error {
	err := c.Post(ctx, path, request, answer)
	if apierrors.IsNotFound(err) {
		return typed.TooOld(c, "without backups")
	}
	return err
}

// Access lays what the user gave over what is stored. It sees to the credentials and the host key, but
// leaves it to the caller if there is no password.
func (f *Flags) Access(ctx context.Context, a *client.App, place holonv1.BackupPlace, stored holonv1.BackupAccess) (holonv1.BackupAccess, error) {
	scheme, _, _ := strings.Cut(place.URL, ":")
	access := holonv1.BackupAccess{URL: place.URL, Secret: map[string][]byte{}}
	given, err := f.read(a.In, scheme)
	if err != nil {
		return access, err
	}
	maps.Copy(access.Secret, stored.Secret)
	maps.Copy(access.Secret, given)
	switch {
	case scheme == "sftp":
		if access.HostKey, err = f.pin(ctx, a, place, stored.HostKey); err == nil && access.Secret[state.BackupSSHKey] == nil {
			err = ask(ctx, a, access.Secret, state.BackupSSHPassword, "SSH password for "+place.Name+": ",
				"SFTP needs --ssh-key or --ssh-password-file")
		}
	case f.hostKey != "":
		err = term.Usagef("--host-key is only for sftp: URLs")
	case scheme == "s3":
		const missing = "S3 needs $AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY, which sudo does not pass on, or --s3-key-id and --s3-secret-file"
		if err = ask(ctx, a, access.Secret, state.BackupAccessKeyID, "Access key ID: ", missing); err == nil {
			err = ask(ctx, a, access.Secret, state.BackupAccessKey, "Secret access key: ", missing)
		}
	}
	return access, err
}

// read gathers the settings of a scheme from flags and the environment.
func (f *Flags) read(stdin io.Reader, scheme string) (map[string][]byte, error) {
	given := map[string][]byte{}
	if scheme == "s3" && *f.values[state.BackupAccessKeyID] == "" && os.Getenv("AWS_SESSION_TOKEN") != "" {
		return nil, term.Usagef("$AWS_SESSION_TOKEN is set, but temporary credentials do not work for backups; unset it, and use a permanent access key")
	}
	for _, s := range settings {
		value := *f.values[s.key]
		if s.key == state.BackupPassword {
			value = cmp.Or(value, os.Getenv("RESTIC_PASSWORD_FILE"))
		}
		switch applies := s.scheme == "" || s.scheme == scheme; {
		case !applies && value != "":
			return nil, term.Usagef("--%s is only for %s: URLs", s.flag, s.scheme)
		case !applies:
		case value == "":
			for _, name := range s.env {
				if v := os.Getenv(name); v != "" && given[s.key] == nil {
					given[s.key] = []byte(v)
				}
			}
		case s.source == literal:
			given[s.key] = []byte(value)
		default:
			data, err := readFile(stdin, value, s.source)
			if err != nil {
				return nil, fmt.Errorf("--%s: %w", s.flag, err)
			}
			given[s.key] = data
		}
	}
	return given, nil
}

func readFile(stdin io.Reader, name string, how source) ([]byte, error) {
	if name != "-" {
		file, err := os.Open(name)
		if err != nil {
			return nil, err
		}
		defer file.Close()
		stdin = file
	}
	data, err := io.ReadAll(io.LimitReader(stdin, secretBytesMax+1))
	if how == trimmed { // as restic reads a password file, so that the same file works there
		data = bytes.TrimSpace(bytes.TrimPrefix(data, []byte("\ufeff")))
	}
	switch {
	case err != nil:
		return nil, err
	case len(data) > secretBytesMax:
		return nil, fmt.Errorf("%s is larger than %s; is it the right file?", name, term.FormatBytes(secretBytesMax))
	case len(data) == 0:
		return nil, fmt.Errorf("%s is empty", name)
	}
	return data, nil
}

// ask fills in a missing value at a terminal. In a script it is a mistake.
func ask(ctx context.Context, a *client.App, secret map[string][]byte, key, prompt, missing string) (err error) {
	if len(secret[key]) == 0 && term.IsTerminal(a.In) {
		secret[key], err = term.AskSecret(ctx, a.In, a.Err, prompt)
	}
	if err == nil && len(secret[key]) == 0 {
		return term.Usagef("%s", missing)
	}
	return err
}

// pin decides on the host key. A server that is new is trusted as ssh trusts it; one whose key has changed is not.
func (f *Flags) pin(ctx context.Context, a *client.App, place holonv1.BackupPlace, pinned string) (string, error) {
	switch words := strings.Fields(f.hostKey); {
	case f.hostKey == place.Fingerprint:
		return place.HostKey, nil
	case strings.HasPrefix(f.hostKey, "SHA256:"):
		return "", fmt.Errorf("the host key of %s is %s, not %s; if yours is of another type, give --host-key the key itself",
			place.Name, place.Fingerprint, f.hostKey)
	case len(words) >= 2: // the node compares it when it connects
		return words[0] + " " + words[1], nil
	case f.hostKey != "":
		return "", term.Usagef("--host-key is a fingerprint such as SHA256:uN3k..., or a key such as 'ssh-ed25519 AAAA...'")
	case pinned != "" && pinned != place.HostKey && keyType(pinned) == keyType(place.HostKey):
		return "", errors.New("the host key of " + place.Name + " has changed; compare with 'ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub' there, " +
			"and if it is right, repeat this with --host-key " + place.Fingerprint)
	case pinned != "":
		return pinned, nil
	}
	term.Fprintf(a.Err, "The host key of %s is %s %s\n", place.Name, keyType(place.HostKey), place.Fingerprint)
	return place.HostKey, cli.Question{Text: "Trust it, and no other from now on?"}.Ask(ctx, a)
}

func keyType(key string) string {
	kind, _, _ := strings.Cut(key, " ")
	return kind
}
