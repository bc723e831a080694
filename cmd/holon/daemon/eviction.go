package daemon

import (
	"errors"
	"fmt"
	"slices"

	"holon/cmd/holon/term"
	"holon/node"
	"holon/p2p/cert"
)

// departure is how this node has left. The token that the daemon was started with may be
// younger than what the node knew.
func (d *daemon) departure() node.Departure {
	how := d.node.Departure()
	if token, err := cert.ParseToken(d.options.join); how.Dismissed() && err == nil && !slices.Contains(how.Tokens, token.ID) {
		how.Tokens = append(how.Tokens, token.ID)
	}
	return how
}

// checkEviction keeps an evicted node out until somebody wants it back: neither the service
// that has started it ever since, nor one without a token, says that.
func (o *options) checkEviction() error {
	if _, err := node.LoadIdentity(o.dataDir); !errors.Is(err, node.ErrNoIdentity) {
		return nil // it has joined since
	}
	if o.byCode && o.join == "" {
		return nil // somebody will have to accept it
	}
	id, file, err := node.Dismissed(o.dataDir)
	if err != nil || id == nil {
		return err
	}
	said := ""
	if o.join != "" {
		token, err := cert.ParseToken(o.join)
		if err != nil {
			return term.Usagef("--join: %v", err)
		}
		if token.Cluster != id.Cluster || !slices.Contains(id.Left.Tokens, token.ID) {
			return nil
		}
		said = ", and this token was made before that"
	}
	why, name := fmt.Sprintf("was evicted from cluster %s (through %s)", id.Cluster, id.Left.By), ""
	if id.Left.Replaced {
		why, name = fmt.Sprintf("has left cluster %s, where another machine now has its name", id.Cluster), " and another --name"
	}
	return term.Permanentf("%s %s%s; to join again, run 'holon token create' on a member and 'holon up --join' with the new "+
		"token%s here; to create a new cluster instead, move %s away first",
		id.Name, why, said, name, file)
}
