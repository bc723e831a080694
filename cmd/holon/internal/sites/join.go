package sites

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/node/api/holonv1"
)

const (
	tokenBytesMax = 16 << 10
	portPatience  = 10 * time.Second
)

var (
	uplinkPath = uplinks.Path("", state.UplinkName)
	errNoHub   = errors.New("this cluster is no site; see 'holon site join'")
)

func newJoinCommand(a *client.App) *cobra.Command {
	var interval time.Duration
	var noWait bool
	cmd := connected(a, &cobra.Command{
		Use: "join TOKEN", Short: "Make this cluster a site of a hub",
		Long: `Make this cluster a site, with the token that 'holon site add' printed on the
hub; - reads it from stdin. From then on it reports to the hub. It takes a release
only when you say so, with 'holon follow URL --release NAME'.`,
		Example: "  holon site join - <shop17.token",
		Args:    term.Args(1, 1, "the token that 'holon site add' printed on the hub"),
	}, func(ctx context.Context, c *client.Client, args []string) error {
		token, err := readToken(a.In, args[0])
		if err != nil {
			return err
		}
		if err := join(ctx, c, &token, interval); err != nil {
			return err
		}
		if !noWait {
			if err := firstCall(ctx, a, c); err != nil {
				return fmt.Errorf("%w; this cluster keeps trying until 'holon site leave'", err)
			}
		}
		term.Fprintf(a.Out, "this cluster is the site %s\n", token.Site)
		return nil
	})
	cmd.Flags().DurationVar(&interval, "interval", state.DefaultUplinkInterval, "how often to call the hub")
	cmd.Flags().BoolVar(&noWait, "no-wait", false, "do not wait for the hub's first answer")
	return cmd
}

func readToken(in io.Reader, text string) (holonv1.SiteToken, error) {
	if text == "-" {
		data, err := io.ReadAll(io.LimitReader(in, tokenBytesMax))
		if err != nil {
			return holonv1.SiteToken{}, err
		}
		text = string(data)
	}
	return holonv1.ParseSiteToken(text)
}

// join deletes the old Uplink and creates a new one. The old one remembers its last order, and would refuse those of a hub that
// has started counting again.
func join(ctx context.Context, c *client.Client, token *holonv1.SiteToken, interval time.Duration) error {
	var before state.Uplink
	if err := ignoreMissing(c.Get(ctx, uplinkPath, nil, &before)); err != nil {
		return err
	}
	if before.UID != "" && before.Spec.Site != token.Site {
		return fmt.Errorf("this cluster is the site %s, and the token is for %s; if that is meant, run 'holon site leave' first", before.Spec.Site, token.Site)
	}
	uplink := &state.Uplink{
		TypeMeta: typeOf(uplinks), ObjectMeta: metav1.ObjectMeta{Name: state.UplinkName},
		Spec: state.UplinkSpec{Site: token.Site, Addresses: token.Addresses, HubKey: token.HubKey, Interval: interval.String()},
	}
	write := writeOf(uplinks, &uplink.ObjectMeta)
	if err := tryOut(ctx, c, write, uplink); err != nil && !apierrors.IsAlreadyExists(err) {
		return err
	}
	if err := ignoreMissing(remove(ctx, c, uplinkPath)); err != nil {
		return err
	}
	if err := putSecret(ctx, c, state.UplinkSecret, map[string][]byte{state.LinkSeed: token.Seed}); err != nil {
		return err
	}
	return c.Send(ctx, write, uplink)
}

// firstCall allows for a hub whose nodes have only just heard of the site, and have not opened their ports yet.
func firstCall(ctx context.Context, a *client.App, c *client.Client) error {
	for began := time.Now(); ; {
		last := time.Since(began) > portPatience
		if err := call(ctx, a, c); err == nil || last || !strings.Contains(err.Error(), "connection refused") {
			return err
		}
		if err := typed.Pause(ctx, time.Second); err != nil {
			return err
		}
	}
}

func call(ctx context.Context, a *client.App, c *client.Client) error {
	progress := a.StartProgress("calling the hub")
	defer progress.Stop()
	answer, err := c.Open(ctx, client.Request{Method: http.MethodPost, Path: holonv1.UplinkCallPath})
	switch {
	case apierrors.IsNotFound(err):
		return errNoHub
	case err != nil:
		return errors.New(client.ErrorText(err))
	}
	return answer.Close()
}

func newCallCommand(a *client.App) *cobra.Command {
	return connected(a, &cobra.Command{Use: "call", Short: "Call the hub now, and say whether it answers", Example: "  holon site call", Args: term.NoArgs},
		func(ctx context.Context, c *client.Client, _ []string) error {
			if err := call(ctx, a, c); err != nil {
				return err
			}
			term.Fprintf(a.Out, "the hub has this site's report\n")
			return nil
		})
}

func newLeaveCommand(a *client.App) *cobra.Command {
	return connected(a, &cobra.Command{Use: "leave", Short: "Stop calling the hub; what runs here stays", Example: "  holon site leave", Args: term.NoArgs},
		func(ctx context.Context, c *client.Client, _ []string) error {
			if err := remove(ctx, c, uplinkPath); apierrors.IsNotFound(err) {
				return errNoHub
			} else if err != nil {
				return err
			}
			if err := ignoreMissing(remove(ctx, c, secretPath(state.UplinkSecret))); err != nil {
				return err
			}
			term.Fprintf(a.Out, "this cluster is no longer a site; its sources stay at their commits\n")
			return nil
		})
}
