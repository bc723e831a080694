package daemon

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"holon/cmd/holon/term"
	"holon/crdt/badger"
	"holon/node"
	"holon/p2p/cert"
	"holon/p2p/libp2p"
)

// rejoiningFile keeps the daemon from running while `node rejoin` has the node admitted again. From that moment the
// members listen to it, so it must not be there with its old keys and its old database, not even after a crash.
const rejoiningFile = "rejoining"

const (
	rejoinSignal      = syscall.SIGUSR1 // has a daemon look for that file; earlier versions ignore it
	rejoinInterval    = 250 * time.Millisecond
	rejoinStopTimeout = 30 * time.Second
)

// live runs one daemon after the other in this process, for as long as they end in order to take new keys. A restart
// replaces all that the old keys have signed or let in, connections and sessions included, and leaves pods and the
// network process alone.
func (d *daemon) live(ctx context.Context) error {
	for given := d.options; ; {
		if err := d.awaitRejoined(ctx); err != nil || ctx.Err() != nil {
			return err
		}
		if err := d.up(ctx); err != nil || ctx.Err() != nil || d.left.Load() || !d.rekeying.Load() {
			return err
		}
		if blocked := d.blocked.Load(); blocked != nil {
			given.blocked = *blocked
		}
		given.join = ""
		d = &daemon{options: given, out: d.out, log: d.log, systemd: d.systemd, contexts: d.contexts}
	}
}

// awaitRejoined waits until `node rejoin` has stored the new keys or has been refused.
func (d *daemon) awaitRejoined(ctx context.Context) error {
	file := d.options.path(rejoiningFile)
	if !exists(file) {
		return nil
	}
	d.printf("waiting for 'holon node rejoin'; if that has failed, run it again")
	for exists(file) && !node.HasNextKeys(d.options.dataDir) {
		select {
		case <-time.After(rejoinInterval):
		case <-ctx.Done():
			return nil
		}
	}
	return ignoreMissing(os.Remove(file))
}

// yieldToRejoin calls restart when `node rejoin` begins.
func (d *daemon) yieldToRejoin(ctx context.Context, restart func()) {
	told := make(chan os.Signal, 1)
	signal.Notify(told, rejoinSignal)
	defer signal.Stop(told)
	for !exists(d.options.path(rejoiningFile)) {
		select {
		case <-told:
		case <-ctx.Done():
			return
		}
	}
	restart()
}

// holdDaemon returns once the node's daemon does not run, and cannot until rejoiningFile is gone.
func (n *LocalNode) holdDaemon(ctx context.Context) (err error) {
	if err := node.WriteFile(n.path(rejoiningFile), nil, 0o600); err != nil {
		return err
	}
	if n.Daemon, err = daemonIn(n.Dir); err == nil && n.Daemon.Alive() {
		err = n.Daemon.Signal(rejoinSignal)
	}
	for until := time.Now().Add(rejoinStopTimeout); err == nil; time.Sleep(rejoinInterval) {
		store, busy := badger.Open(n.path(node.StateDir), badger.Options{})
		if busy == nil {
			return store.Close()
		}
		if ctx.Err() != nil || time.Now().After(until) {
			err = fmt.Errorf("the daemon of %s does not pause (%w); stop it, and run this command again", n.Name, busy)
		}
	}
	return err
}

// NewRejoinCommand is `node rejoin`.
func NewRejoinCommand(version string) *cobra.Command {
	var where Where
	var yes bool
	c := &cobra.Command{
		Use:   "rejoin [TOKEN]",
		Short: "Bring this node back after it missed a rotation of the keys",
		Long: `Bring back a node that was off or cut off during 'holon node evict --rotate'. Run
it on that machine, whether its daemon runs or not. It shows a code, which you
enter on a member with 'holon join accept'. Between networks, give it a new token
from 'holon token create' instead.

The node keeps its name, its volumes and its running pods. Its copy of the
cluster's objects is set aside and fetched again, so changes that were made only
on this node are lost.`,
		Example: `  holon node rejoin                   # then on a member: holon join accept CODE
  holon node rejoin holon1.AAAA...    # with a token that was made after the rotation`,
		Args: term.Args(0, 1, "a token, or nothing"), ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			n, err := where.Find()
			if err != nil {
				return err
			}
			if n.Name == "" {
				return fmt.Errorf("%s holds no member of a cluster; to add this machine, run 'holon join'", n.Dir)
			}
			d := &daemon{options: options{version: version, dataDir: n.Dir, name: n.Name}, out: cmd.ErrOrStderr(), log: newLogger(cmd.ErrOrStderr(), false)}
			if len(args) > 0 {
				d.options.join = args[0]
			}
			if !yes && term.IsTerminal(cmd.InOrStdin()) {
				question := fmt.Sprintf("%s keeps its volumes and pods, and loses the changes to objects that only it has. Continue? [y/N] ", n.Name)
				if err := term.Confirm(cmd.Context(), cmd.InOrStdin(), d.out, question); err != nil {
					return err
				}
			}
			if err := d.rejoin(cmd.Context(), n); err != nil {
				return err
			}
			next := "it uses them from its next start on"
			if n.Daemon.Alive() {
				next = "its daemon restarts now"
			}
			term.Fprintf(cmd.OutOrStdout(), "%s has the cluster's new keys; %s\n", n.Name, next)
			return nil
		},
	}
	c.Flags().StringVar(&where.DataDir, "data-dir", "", "data directory of the node (default: the service's, or as for 'holon up')")
	c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	_ = c.MarkFlagDirname("data-dir")
	return c
}

// rejoin has this node admitted again under its own key and name, and stores what it is granted. The token says which
// cluster key to believe, and it comes from a person.
func (d *daemon) rejoin(ctx context.Context, n *LocalNode) error {
	id, err := node.LoadIdentity(d.options.dataDir)
	if err != nil {
		return err
	}
	text, byCode := d.options.join, d.options.join == ""
	if byCode {
		if text, err = d.tokenByCode(ctx, id.Key); err != nil {
			return err
		}
	}
	token, err := cert.ParseToken(text)
	switch {
	case err != nil:
		return term.Usagef("%v", err)
	case token.Cluster != id.Cluster:
		return fmt.Errorf("%s belongs to cluster %s, but the token is for cluster %s; get one from a member of the first", id.Name, id.Cluster, token.Cluster)
	case id.Replaced(token.KeyHash):
		return fmt.Errorf("the token is from keys that %s has replaced, so a thief may have made it; get one from a member with the new keys", id.Name)
	}
	own, err := cert.DecodeChain(id.Chain)
	if err != nil {
		return err
	}
	held := exists(n.path(rejoiningFile)) // by an attempt that may have been admitted
	if err := n.holdDaemon(ctx); err != nil {
		return err
	}
	grant, err := libp2p.Join(ctx, libp2p.JoinConfig{
		Token: token, Key: id.Key, Name: id.Name, NoIntroduce: !own[0].Introducer, MDNS: byCode, Agent: "holon " + d.options.version,
	}, func(text string) { d.printf("%s", text) })
	if _, refused := errors.AsType[*cert.JoinRefused](err); refused && !held {
		return errors.Join(err, os.Remove(n.path(rejoiningFile)))
	} else if err != nil {
		return fmt.Errorf("%w\nPods keep running, but the daemon of %s waits until this command has succeeded", err, n.Name)
	}
	keys := node.NextKeys{ClusterKey: grant.ClusterKey, CACert: grant.CACert, CAKey: grant.CAKey, Known: grant.Members, Rejoined: true, DataKeys: grant.DataKeys}
	if keys.Chain, err = grant.Chain.Encode(); err != nil {
		return err
	}
	return keys.Save(d.options.dataDir, &id)
}
