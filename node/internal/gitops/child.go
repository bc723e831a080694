package gitops

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/rbac"
	adoption "holon/node/internal/kube/defaults"
)

const (
	checkTimeout = 2 * time.Minute
	applyTimeout = 30 * time.Minute
	// windDownMax is how long an interrupted child may take to give its turn back. A daemon that stops waits for that.
	windDownMax = 5 * time.Second
	linesMax    = 8 // errors, and warnings, that are kept
)

func (t *task) order() *holonv1.GitOrder {
	g := t.source
	others := map[string]string{}
	for _, o := range t.cfg.Cache.Now().List(state.GitSources, "") {
		if uid := cache.UIDOf(o.Value()); uid != string(g.UID) {
			others[uid] = o.Namespace + "/" + o.Name
		}
	}
	inNamespace := func(name string) string {
		if name == "" {
			return ""
		}
		return g.Namespace + "/" + name
	}
	values := t.values.all
	if values == nil && g.Spec.Release != "" {
		values = map[string]string{} // so that the child warns of placeholders that the hub has left empty
	}
	return &holonv1.GitOrder{
		Values: values, ValuesFrom: inNamespace(g.Spec.ValuesFrom), Release: g.Spec.Release != "",
		EnvSecret: inNamespace(g.Spec.EnvSecretName), Beside: adoption.Cluster(t.cfg.Cache.Now()).Has(defaults.ManifestsBesideCompose),
		Source: inNamespace(g.Name), SourceUID: string(g.UID), User: rbac.AccountPrefix + g.Namespace + ":" + g.Spec.ServiceAccountName,
		Namespace: g.Spec.TargetNamespace, Root: t.root(), Path: g.Spec.Path, Others: others,
	}
}

// child runs this program on a checkout, so that files mean what they mean to `holon apply`, and one that crashes a parser cannot
// take the node down. The child makes the jail its root before it reads anything: there it finds the checkout and the API's socket.
func (t *task) child(ctx context.Context, commit string, order *holonv1.GitOrder) (done holonv1.GitOutcome, warnings []string, err error) {
	g, limit := t.source, applyTimeout
	if _, there := t.cfg.Cache.Get(cache.Key{Resource: state.ServiceAccounts, Namespace: g.Namespace, Name: g.Spec.ServiceAccountName}); !there {
		return done, nil, fmt.Errorf("there is no ServiceAccount %s in namespace %s", g.Spec.ServiceAccountName, g.Namespace)
	}
	if order.Check {
		limit = checkTimeout
	}
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("it took more than %v", limit))
	defer cancel()
	input, err := json.Marshal(order)
	if err != nil {
		return done, nil, err
	}
	socket := t.jail(commit) + holonv1.GitSocket
	if err := os.Link(t.cfg.Socket, socket); err != nil {
		return done, nil, err
	}
	defer os.Remove(socket)

	cmd := exec.CommandContext(ctx, "/proc/self/exe", "follow", "apply", t.cfg.Node) // not the program's path, which an update may have replaced
	var output bytes.Buffer
	cmd.Args[0], cmd.Dir, cmd.Env, cmd.Stdin, cmd.Stdout = "holon", t.jail(commit), []string{}, bytes.NewReader(input), &output
	cmd.SysProcAttr = confinable()
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGTERM) }, windDownMax
	complaints, err := cmd.StderrPipe()
	if err != nil {
		return done, nil, err
	}
	if err := cmd.Start(); err != nil {
		return done, nil, fmt.Errorf("cannot start the process that reads the checkout, which needs root or user namespaces: %w", err)
	}
	failures, warnings := sortLines(complaints, t.root()+"/")
	if err := cmd.Wait(); err != nil {
		return done, warnings, cmp.Or(context.Cause(ctx), errors.New(cmp.Or(strings.Join(failures, "; "), "reading the checkout: "+err.Error())))
	}
	return done, warnings, json.Unmarshal(output.Bytes(), &done)
}

// confinable lets the child call chroot. It ends with the daemon, since nobody would know of its further writes.
func confinable() *syscall.SysProcAttr {
	attr := &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if os.Geteuid() != 0 {
		attr.Cloneflags = syscall.CLONE_NEWUSER
		attr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}}
		attr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}}
	}
	return attr
}

// sortLines picks the first errors and warnings out of what the child prints, with paths as they are in the repository.
func sortLines(r io.Reader, root string) (failures, warnings []string) {
	for lines := bufio.NewScanner(r); lines.Scan(); {
		line := lines.Text()
		if text, is := strings.CutPrefix(line, "holon: "); is && len(failures) < linesMax {
			failures = append(failures, strings.ReplaceAll(text, root, ""))
		} else if text, is := strings.CutPrefix(line, "Warning: "); is && len(warnings) < linesMax {
			warnings = append(warnings, abridged(strings.TrimPrefix(text, root)))
		}
	}
	_, _ = io.Copy(io.Discard, r) // after a line that is too long
	return failures, warnings
}
