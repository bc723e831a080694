package daemon

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"time"

	"holon/cmd/holon/local"
	"holon/cmd/holon/term"
	"holon/node"
	"holon/runtime/podman"
	"holon/runtime/process"
)

// ShimVerb is the first argument of a shim: the process runtime starts this program as one for
// each container, unless it can run the embedded holon-shim.
const ShimVerb = "shim"

// RunVolumeHelper does not return if a node without root has started this process to reach the files of its containers.
func RunVolumeHelper() { node.RunHelper() }

// runtimeInfoTimeout is how long a start waits for the runtime of before, to say how it is.
const runtimeInfoTimeout = 5 * time.Second

// checkRuntime finds what the pods and volumes of this node belong to, and refuses another
// runtime: without its volumes a database would start empty. It keeps what it found if that
// has any, or is Podman, which may just be slow.
func (o *options) checkRuntime() (kept string, keep bool, err error) {
	if o.witness {
		return "", false, o.checkWitness()
	}
	kept, err = currentRuntime(o.dataDir)
	if errors.As(err, new(term.PermanentError)) && o.runtime != "auto" {
		return "", false, nil // which of the two it is, is said now
	}
	if err != nil || kept == "" {
		return "", false, err
	}
	has, err := runtimeStateOf(o.dataDir, kept)
	if err == nil && !has.empty() && o.runtime != "auto" && o.runtime != kept {
		err = term.Permanentf("%s has %v of this node, and --runtime %s would start them again with empty volumes; leave out --runtime, or "+
			"switch for good and move the volumes: 'holon down', then 'holon node runtime %s'", kept, has, o.runtime, o.runtime)
	}
	return kept, kept == "podman" || !has.empty(), err
}

// chooseRuntime settles what runs containers here, and says which and why.
func (d *daemon) chooseRuntime(ctx context.Context) error {
	o := &d.options
	kept, keep, err := o.checkRuntime()
	switch {
	case err != nil:
		return err
	case o.witness:
		d.runtime = noRuntime{o.dataDir}
		d.printf("runtime: none, because this node is a witness: it votes, and runs no pods")
		return nil
	case o.runtime == "auto" && keep:
		o.runtime = kept
	case o.runtime == "auto":
		o.runtime, kept = d.tryPodman(ctx), "" // it has said why, so "as before" would mislead
	}
	if ctx.Err() != nil { // an interrupted trial says nothing about Podman
		return ctx.Err()
	}
	if o.runtime == "podman" {
		d.usePodman()
	}
	if err := d.saveRuntime(); err != nil {
		return err
	}
	if err := d.openRuntime(ctx); err != nil {
		return err
	}
	if o.runtime == kept {
		d.reportRuntime(ctx)
	}
	return nil
}

// reportRuntime does not wait for long: the node is up without its runtime, and not
// Ready.
func (d *daemon) reportRuntime(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, runtimeInfoTimeout)
	defer cancel()
	kind := d.options.runtime
	if _, err := d.runtime.Info(ctx); err != nil {
		d.printf("runtime: %s, as before, but it does not respond: %v. This node is not Ready until it does; to use "+
			"another one, stop the node and run 'holon node runtime %s'", kind, err, otherRuntime[kind])
		return
	}
	d.printf("runtime: %s, as before", kind)
}

// saveRuntime writes the choice down before the first pod can be made.
func (d *daemon) saveRuntime() error {
	dir, kind := d.options.dataDir, d.options.runtime
	choice, err := node.LoadRuntimeChoice(dir)
	if err != nil || choice.Runtime == kind {
		return err
	}
	other, err := runtimeStateOf(dir, otherRuntime[kind])
	if err != nil {
		return err
	}
	if !other.empty() {
		d.printf("%s also has %v of this node; they are not used and stay in %s", otherRuntime[kind], other, other.dir)
	}
	return node.RuntimeChoice{Runtime: kind}.Save(dir)
}

func (d *daemon) openRuntime(ctx context.Context) (err error) {
	o := &d.options
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("cannot find the holon executable: %w", err)
	}
	if o.runtime == "podman" {
		dir := local.PodmanDir(o.dataDir)
		d.runtime, err = podman.New(ctx, podman.Config{
			URL: o.podmanURL, Cluster: d.identity.Cluster, Node: d.identity.Name, HostIP: o.hostIP,
			Dir: dir, Logger: d.log, GuardProgram: process.GuardProgram(podman.GuardDir(dir), self, d.log),
		})
		return err
	}
	var subnet netip.Prefix
	if o.podSubnet != "" {
		if subnet, err = netip.ParsePrefix(o.podSubnet); err != nil {
			return term.Usagef("--pod-subnet %q: %v", o.podSubnet, err)
		}
	}
	d.runtime, err = process.New(ctx, process.Config{
		Dir: local.ProcessDir(o.dataDir), Node: d.identity.Name, Cluster: d.identity.Cluster, Version: o.version,
		Shim: []string{self, ShimVerb}, Subnet: subnet, HostIP: d.hostIP(), Logger: d.log,
	})
	if err != nil {
		return errors.Join(errors.New("the process runtime cannot be used"), err)
	}
	return nil
}
