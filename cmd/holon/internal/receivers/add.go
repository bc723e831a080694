package receivers

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/node/api/holonv1"
)

// fileBytesMax is what a node accepts for each value of the Secret.
const fileBytesMax = 16 << 10

// A setup is one run of 'holon notify add'.
type setup struct {
	app                  *client.App
	flags                *pflag.FlagSet
	name                 string
	spec                 state.ReceiverSpec
	after, every         time.Duration
	passwordFile, caFile string
	replace, noTest      bool
}

func newAddCommand(a *client.App) *cobra.Command {
	s := &setup{app: a}
	c := &cobra.Command{
		Use: "add TYPE URL", Short: "Send a test message to a receiver, and keep it if that arrives",
		Long: `Send a test message to a receiver, and keep it if that arrives. The types are:

  ntfy        https://ntfy.sh/TOPIC, or a server of your own
  email       smtp://USER@HOST for STARTTLS, or smtps://USER@HOST, with --to
  slack       an incoming webhook of Slack, or one in its style
  webhook     any URL that takes JSON
  heartbeat   a URL that expects a request every minute, and alarms without it

The URL and the password go into a Secret. To keep the URL out of your shell's
history, write - for it and give it on stdin.`,
		Example: `  holon notify add ntfy https://ntfy.sh/my-secret-topic
  holon notify add email smtp://me@mail.example.com --to me@example.com
  holon notify add slack - --severity critical --after 10m
  holon notify add heartbeat https://hc-ping.com/UUID`,
		Args: term.Args(2, 2, "a type and a URL, such as: ntfy https://ntfy.sh/TOPIC"),
		RunE: func(cmd *cobra.Command, args []string) error { return s.run(cmd.Context(), args[0], args[1]) },
	}
	s.flags = c.Flags()
	s.flags.StringVar(&s.name, "name", "", "`NAME` of the receiver (default: its type)")
	s.flags.DurationVar(&s.after, "after", state.DefaultReceiverAfter, "how long a problem must last before it is told")
	s.flags.StringVar(&s.spec.Severity, "severity", "", "tell problems from this `LEVEL` up: critical, warning (default) or notice")
	s.flags.DurationVar(&s.every, "every", state.DefaultReceiverEvery, "how often a heartbeat is sent")
	s.flags.StringSliceVar(&s.spec.To, "to", nil, "e-mail `ADDRESS`; may be repeated")
	s.flags.StringVar(&s.spec.From, "from", "", "the sender's e-mail `ADDRESS` (default: the first of --to)")
	s.flags.StringVar(&s.passwordFile, "password-file", "", "read the password or token from `FILE`; - is stdin")
	s.flags.StringVar(&s.caFile, "ca", "", "`FILE` with the CA certificate of a server that has its own")
	s.flags.BoolVar(&s.replace, "replace", false, "replace the URL and all settings of a receiver with that name")
	s.flags.BoolVar(&s.noTest, "no-test", false, "keep the receiver without sending a test message")
	return c
}

func (s *setup) run(ctx context.Context, kind, address string) error {
	if !slices.Contains(state.ReceiverTypes(), kind) { // not quoted, since it may be the URL
		return term.Usagef("the first argument is the type: %s", strings.Join(state.ReceiverTypes(), ", "))
	}
	s.name = cmp.Or(s.name, kind)
	s.spec.Type, s.spec.SecretRef = kind, ownSecret(s.name)
	if s.flags.Changed("after") {
		s.spec.After = spell(s.after)
	}
	if s.flags.Changed("every") {
		s.spec.Every = spell(s.every)
	}
	if kind == state.ReceiverEmail && len(s.spec.To) == 0 {
		return term.Usagef("say who gets the e-mail with --to ADDRESS")
	}
	c, err := s.app.Connect()
	if err != nil {
		return err
	}
	r, store, err := s.receiver(ctx, c)
	if err != nil {
		return err
	}
	trial := store
	trial.Query = url.Values{"dryRun": {metav1.DryRunAll}}
	if err := c.Send(ctx, trial, r); err != nil {
		return err
	}
	secret, err := s.secret(ctx, address)
	if err != nil {
		return err
	}
	if !s.noTest {
		if err := test(ctx, s.app, c, r, holonv1.ReceiverTest{Spec: r.Spec, Secret: secret}); err != nil {
			return err
		}
	}
	if err := storeSecret(ctx, c, r.Spec.SecretRef, secret); err != nil {
		return err
	}
	if err := c.Send(ctx, store, r); err != nil {
		return err
	}
	if shown := rowOf(r); shown.Every != "" {
		term.Fprintf(s.app.Out, "%s will get a request every %s\n", r.Name, shown.Every)
	} else {
		term.Fprintf(s.app.Out, "%s will be told of problems that last %s, from %s up\n", r.Name, shown.After, shown.Severity)
	}
	return nil
}

// receiver is the object to store, and the request that stores it.
func (s *setup) receiver(ctx context.Context, c *client.Client) (*state.Receiver, client.Request, error) {
	store := client.Request{Method: http.MethodPost, Path: receiversPath}
	all, err := list(ctx, c)
	if err != nil {
		return nil, store, err
	}
	r := &state.Receiver{TypeMeta: metav1.TypeMeta{APIVersion: "holon.dev/v1", Kind: "Receiver"}, Spec: s.spec}
	if at := slices.IndexFunc(all, func(r state.Receiver) bool { return r.Name == s.name }); at >= 0 {
		if !s.replace {
			return nil, store, fmt.Errorf("there is a receiver %s already; choose another --name, or add --replace", s.name)
		}
		r.ObjectMeta, store = all[at].ObjectMeta, client.Request{Method: http.MethodPut, Path: receiversPath + "/" + s.name}
	}
	r.Name, r.ResourceVersion = s.name, "" // a message that is sent meanwhile changes the version
	return r, store, nil
}

// secret gathers the URL, the password and the CA.
func (s *setup) secret(ctx context.Context, address string) (data map[string][]byte, err error) {
	data = map[string][]byte{state.ReceiverURL: []byte(address)}
	files := map[string]string{state.ReceiverPassword: s.passwordFile, state.ReceiverCACert: s.caFile}
	if address == "-" {
		files[state.ReceiverURL] = address
	}
	terminal, piped := term.IsTerminal(s.app.In), 0
	for _, key := range []string{state.ReceiverURL, state.ReceiverPassword, state.ReceiverCACert} {
		switch name := files[key]; {
		case name == "":
		case name == "-" && terminal && key != state.ReceiverCACert:
			data[key], err = term.AskSecret(ctx, s.app.In, s.app.Err, "Enter the "+key+": ")
		case name == "-" && piped > 0:
			err = term.Usagef("only one value can come from stdin")
		case name == "-":
			piped++
			data[key], err = readValue(s.app.In, "stdin")
		default:
			data[key], err = readFile(name)
		}
		if err != nil {
			return nil, err
		}
	}
	u, err := url.Parse(string(data[state.ReceiverURL]))
	if err != nil || u.Host == "" { // its error would quote the URL
		return nil, term.Usagef("that is not a URL; see 'holon notify add --help', and give a password with --password-file")
	}
	if _, has := u.User.Password(); u.User != nil && !has && len(data[state.ReceiverPassword]) == 0 {
		if !terminal {
			return nil, term.Usagef("the URL has a user; give the password with --password-file")
		}
		data[state.ReceiverPassword], err = term.AskSecret(ctx, s.app.In, s.app.Err, "Password for "+u.Hostname()+": ")
	}
	return data, err
}

func readFile(name string) ([]byte, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return readValue(file, name)
}

func readValue(r io.Reader, name string) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, fileBytesMax+1))
	switch {
	case err != nil:
		return nil, err
	case len(data) > fileBytesMax:
		return nil, fmt.Errorf("%s is larger than %s; is it the right file?", name, term.FormatBytes(fileBytesMax))
	case len(bytes.TrimSpace(data)) == 0:
		return nil, fmt.Errorf("%s is empty", name)
	}
	return bytes.TrimSpace(data), nil
}

func storeSecret(ctx context.Context, c *client.Client, ref corev1.SecretReference, data map[string][]byte) error {
	secret := &corev1.Secret{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"}, ObjectMeta: metav1.ObjectMeta{Namespace: ref.Namespace, Name: ref.Name}, Data: data,
	}
	err := typed.Create(ctx, c, secretsPath, secret)
	if apierrors.IsAlreadyExists(err) {
		err = typed.Replace(ctx, c, secretsPath+"/"+ref.Name, secret)
	}
	return err
}
