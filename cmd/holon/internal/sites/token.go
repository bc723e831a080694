package sites

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
)

// reach are the flags that say where sites find the hub. Its Secret remembers them.
type reach struct {
	addresses []string
	port      uint16
}

func (r *reach) addFlags(f *pflag.FlagSet) {
	f.StringSliceVar(&r.addresses, "address", nil, "`HOST[:PORT]` at which sites reach the hub (default: its nodes)")
	f.Uint16Var(&r.port, "port", 0, fmt.Sprintf("port that the hub opens, for the first site (default %d)", state.DefaultHubPort))
}

func newSeed() []byte {
	seed := make([]byte, ed25519.SeedSize)
	_, _ = rand.Read(seed) // it never fails
	return seed
}

func publicKey(seed []byte) string {
	return state.LinkKeyText(ed25519.NewKeyFromSeed(seed).Public().(ed25519.PublicKey))
}

// issue makes a key for a site, has store keep its public half, and prints the token. The hub gets its own key if it has none.
func (r *reach) issue(ctx context.Context, a *client.App, c *client.Client, site string, store func(key string) error) error {
	secret, err := readSecret(ctx, c, state.HubRecord)
	if err != nil {
		return err
	}
	data, err := r.completed(secret.Data)
	if err != nil {
		return err
	}
	token := holonv1.SiteToken{Site: site, Addresses: strings.Fields(string(data[state.HubAddresses])), HubKey: publicKey(data[state.LinkSeed]), Seed: newSeed()}
	if len(token.Addresses) == 0 {
		if token.Addresses, err = nodeAddresses(ctx, c, string(data[state.HubPort])); err != nil {
			return err
		}
	}
	if err := writeSecret(ctx, c, secret, data); err != nil {
		return err
	}
	if err := store(publicKey(token.Seed)); err != nil {
		return err
	}
	term.Fprintf(a.Out, "%s\n", token.Text())
	term.Fprintf(a.Err, "Run 'holon site join TOKEN' in %s. The token is its password, and is not shown again.\nIt calls %s, which must lead to TCP port %s of this cluster.\n",
		site, strings.Join(token.Addresses, " or "), data[state.HubPort])
	return nil
}

// completed is the data of the hub's Secret with the flags, and with what it lacks.
func (r *reach) completed(have map[string][]byte) (map[string][]byte, error) {
	port := cmp.Or(string(have[state.HubPort]), strconv.Itoa(int(cmp.Or(r.port, state.DefaultHubPort))))
	data := map[string][]byte{state.LinkSeed: have[state.LinkSeed], state.HubPort: []byte(port), state.HubAddresses: have[state.HubAddresses]}
	if data[state.LinkSeed] == nil {
		data[state.LinkSeed] = newSeed()
	}
	switch {
	case len(data[state.LinkSeed]) != ed25519.SeedSize:
		return nil, fmt.Errorf("the hub's key in the Secret %s of kube-system is damaged; restore it", state.HubRecord)
	case r.port != 0 && strconv.Itoa(int(r.port)) != port:
		return nil, fmt.Errorf("this hub has port %s, which its sites call; if you mean to change that, edit the Secret %s in kube-system", port, state.HubRecord)
	case len(r.addresses) > state.HubAddressesMax:
		return nil, term.Usagef("a token takes %d addresses at most", state.HubAddressesMax)
	}
	var addresses []string
	for _, address := range r.addresses {
		if !kinds.IsHostPort(address) {
			address = net.JoinHostPort(strings.Trim(address, "[]"), port)
		}
		if addresses = append(addresses, address); !kinds.IsHostPort(address) {
			return nil, term.Usagef("--address takes a DNS name or an IP address, with or without a port, such as hub.example.com")
		}
		data[state.HubAddresses] = []byte(strings.Join(addresses, " "))
	}
	return data, nil
}

// nodeAddresses has the hosts at which the API answers, since the port for sites is opened beside it.
func nodeAddresses(ctx context.Context, c *client.Client, port string) (all []string, err error) {
	var status holonv1.ClusterStatus
	if err := c.Get(ctx, holonv1.StatusPath, nil, &status); err != nil {
		return nil, err
	}
	for _, m := range status.Members {
		if server, err := url.Parse(cmp.Or(m.Advertised, m.Server)); err == nil && server.Host != "" && m.State != "left" {
			all = append(all, net.JoinHostPort(server.Hostname(), port))
		}
	}
	if len(all) == 0 {
		return nil, errors.New("no node of this cluster is known to be reachable from other machines; say with --address where sites find it")
	}
	slices.Sort(all)
	all = slices.Compact(all)
	return all[:min(len(all), state.HubAddressesMax)], nil
}
