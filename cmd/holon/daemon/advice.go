package daemon

// What a daemon tells its user to do next.

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"holon/cmd/holon/local"
	"holon/cmd/holon/term"
	"holon/p2p/cert"
)

// invitationTTL is the lifetime of a token that nobody has asked for. It also works only once: on the next machine it
// ends up in the shell's history and in sudo's log.
const invitationTTL = time.Hour

// clusterFlags must be the same on all nodes.
var clusterFlags = []string{"profile", "service-range", "pod-range"}

// invite prints the command with which the next machine joins.
func (d *daemon) invite(out io.Writer, createToken func() (string, error)) {
	chain, err := cert.DecodeChain(d.identity.Chain)
	if err != nil || d.options.noIntroduce || !chain[0].Introducer || chain[0].Depth >= cert.MaxDepth && len(d.identity.ClusterPrivate) == 0 {
		term.Fprintf(out, "this node cannot admit others; to add a machine, run 'holon token create' on another member\n")
		return
	}
	token, err := createToken()
	if err != nil {
		d.printf("cannot create a token for the next machine: %v; try 'holon token create'", err)
		return
	}
	command := "holon up"
	if d.options.install {
		command += " --install"
	}
	for _, name := range clusterFlags {
		if f := d.options.flags.Lookup(name); f.Value.String() != f.DefValue {
			command += " --" + name + " " + f.Value.String()
		}
	}
	term.Fprintf(out, "\nTo add a machine, run this on it as root within an hour:\n\n  %s --join %s\n\n"+
		"The token works once; 'holon token create' makes more.\nOn this LAN, 'holon join' needs no token.\n", command, token)
}

// inviteFromTerminal invites on behalf of a new cluster, unless the output is a log: others read that, and it is kept.
func (d *daemon) inviteFromTerminal(ctx context.Context) {
	if d.founder && term.IsTerminal(d.out) {
		d.invite(d.out, func() (string, error) {
			token, _, err := d.node.CreateToken(ctx, 1, invitationTTL)
			return token, err
		})
	}
}

// isJournal reports whether output goes to systemd's journal, see systemd.exec(5).
func isJournal(w io.Writer) bool {
	var stat unix.Stat_t
	f, ok := w.(interface{ Fd() uintptr })
	return ok && unix.Fstat(int(f.Fd()), &stat) == nil && os.Getenv("JOURNAL_STREAM") == fmt.Sprintf("%d:%d", stat.Dev, stat.Ino)
}

// sayStopping answers Ctrl-C or SIGTERM with what outlives the daemon.
func (d *daemon) sayStopping() {
	if d.left.Load() || d.node.Emptied() {
		return
	}
	if d.rekeying.Load() {
		d.printf("restarting the daemon for the cluster's new keys; pods keep running")
		return
	}
	var running []string
	if pods := d.node.Pods(); pods > 0 {
		running = append(running, term.Plural(pods, "pod"))
	}
	if d.network != nil {
		running = append(running, "the process that serves Services")
	}
	d.printf("stopping the daemon; %s stays a member, and the next 'holon up' carries on", d.identity.Name)
	if len(running) > 0 {
		d.printf("still running: %s; to stop everything: holon down%s", strings.Join(running, " and "), d.options.dirFlag())
	}
}

// sayInterrupted tells how far a start has come if Ctrl-C has ended it.
func (d *daemon) sayInterrupted(ctx context.Context) {
	switch {
	case ctx.Err() == nil:
	case d.identity.Name == "":
		d.printf("interrupted; this machine is not in a cluster")
	default:
		d.printf("interrupted; %s is a member of cluster %s, and the next 'holon up' carries on", d.identity.Name, d.identity.Cluster)
	}
}

// dirFlag is what another command needs to find this node.
func (o *options) dirFlag() string {
	if o.dataDir == local.DataDir() {
		return ""
	}
	return " --data-dir " + o.dataDir
}

// leaveCommand makes this node leave, and never the one that a kubeconfig points to.
func (o *options) leaveCommand() string {
	if os.Getenv("KUBECONFIG") != "" {
		return "holon node leave --data-dir " + o.dataDir
	}
	return "holon node leave" + o.dirFlag()
}
