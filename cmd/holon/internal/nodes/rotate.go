package nodes

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/internal/volume"
	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/internal/rollout"
	"holon/node/api/access"
	"holon/node/api/holonv1"
	"holon/p2p"
	"holon/p2p/cert"
)

const (
	// restartTimeout is how long the node that led a rotation may take to be back and to reach the others.
	restartTimeout  = 3 * time.Minute
	restartInterval = 250 * time.Millisecond
)

// rotation is the plan for `node evict --rotate`: which nodes are evicted and which are kept.
type rotation struct {
	evict   []holonv1.MemberInfo
	keep    []holonv1.RotationMember
	shutOut []string
}

// planRotation sorts the members, or says why the keys cannot be rotated.
func planRotation(status *holonv1.ClusterStatus, plan holonv1.RotationPlan, names []string) (r rotation, err error) {
	for _, name := range names {
		m := status.Member(name)
		_, notPeer := cert.PublicKeyOf(p2p.PeerID(name))
		switch {
		case m.Peer == status.Peer:
			return r, fmt.Errorf("%s is the node that you are connected to; run the command on a member that stays", name)
		case m.State == "" && notPeer != nil:
			return r, fmt.Errorf("%s is not a known member; 'holon status' lists the members", name)
		}
		r.evict = append(r.evict, m)
	}
	var old []string
	for _, m := range plan.Members {
		switch {
		case slices.ContainsFunc(r.evict, func(e holonv1.MemberInfo) bool { return e.Peer == m.Peer }):
		case m.Fate == holonv1.GetsKeys:
			r.keep = append(r.keep, m)
		case m.Fate == holonv1.TooOld:
			old = append(old, m.Name)
		default:
			r.shutOut = append(r.shutOut, m.Name)
		}
	}
	if len(old) > 0 {
		return r, fmt.Errorf("the version of holon on %s cannot change keys, so nothing was done; evict %s without --rotate now, "+
			"update those nodes, and run this command again", strings.Join(old, ", "), strings.Join(names, " and "))
	}
	return r, nil
}

// evictAndRotate is `node evict --rotate`. Running it again makes a whole new rotation, which finishes one that was cut short.
func evictAndRotate(ctx context.Context, a *client.App, names []string, yes bool) error {
	c, err := a.Connect()
	if err != nil {
		return err
	}
	var plan holonv1.RotationPlan
	if err := c.Get(ctx, holonv1.RotationPath, nil, &plan); err != nil {
		return fmt.Errorf("cannot rotate the keys: %w", err)
	}
	status, ledger, err := readLedger(ctx, c)
	if err != nil {
		return err
	}
	r, err := planRotation(&status, plan, names)
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := volume.AgreedToPart(ctx, a, c, name, true); err != nil {
			return err
		}
	}
	r.announce(ctx, a, c, ledger)
	question := cli.Question{Text: "Continue?", Yes: yes, Script: term.Usagef("nothing was done; to go on without a terminal, add --yes")}
	if err := question.Ask(ctx, a); err != nil {
		return err
	}
	if plan, err = r.carryOut(ctx, a, c, plan.Key); err != nil {
		return fmt.Errorf("the rotation is not finished, so the old keys may still open some nodes: %s; run the same command again", client.ErrorText(err))
	}
	r.conclude(ctx, a, c, plan)
	return nil
}

func (r rotation) evicted() string {
	var names []string
	for _, m := range r.evict {
		names = append(names, m.Name)
	}
	return strings.Join(names, ", ")
}

// announce lists who gets the keys, and what will stop working.
func (r rotation) announce(ctx context.Context, a *client.App, c *client.Client, ledger access.Ledger) {
	term.Fprintf(a.Err, "This evicts %s. These members get new keys and restart their daemons in turn; pods keep running.\n"+
		"If one of them is not yours, stop here and name it too:\n", r.evicted())
	for _, m := range r.keep {
		term.Fprintf(a.Err, "  %s (peer %s)\n", m.Name, m.Peer)
	}
	if len(r.shutOut) > 0 {
		term.Fprintf(a.Err, "These members do not answer, and are shut out until you run 'holon node rejoin' on them:\n  %s\n", strings.Join(r.shutOut, ", "))
	}
	term.Fprintf(a.Err, "These will stop working:\n  every kubeconfig and bearer token, such as in ~/.kube/config, CI jobs and Prometheus\n")
	for _, issued := range ledger {
		if !issued.Spec.Owner {
			term.Fprintf(a.Err, "    of %s (serial %s)\n", issued.Spec.User, issued.Name)
		}
	}
	term.Fprintf(a.Err, "  every join token, every session of the console, and open watches and shells\n"+
		"  the root certificate that your devices have from 'holon ca'\n"+
		"  programs in pods that read their token or ca.crt only once, until you restart them\n")
	var pods corev1.PodList
	if err := c.Get(ctx, "/api/v1/pods", nil, &pods); err != nil {
		a.Warn("cannot list the pods that use the API: " + client.ErrorText(err))
	}
	for i := range pods.Items {
		if p := &pods.Items[i]; usesAPI(p) {
			term.Fprintf(a.Err, "    perhaps in %s/%s (ServiceAccount %s)\n", p.Namespace, p.Name, cmp.Or(p.Spec.ServiceAccountName, state.DefaultAccount))
		}
	}
}

// usesAPI guesses: nearly all pods are given a token, but those that need one have an account of their own, or ask for it.
func usesAPI(p *corev1.Pod) bool {
	asks := slices.ContainsFunc(p.Spec.Volumes, func(v corev1.Volume) bool {
		return v.Projected != nil && !strings.HasPrefix(v.Name, "kube-api-access") &&
			slices.ContainsFunc(v.Projected.Sources, func(s corev1.VolumeProjection) bool { return s.ServiceAccountToken != nil })
	})
	over := rollout.PodEnded(p)
	return !over && (asks || cmp.Or(p.Spec.ServiceAccountName, state.DefaultAccount) != state.DefaultAccount)
}

// carryOut returns the members as they are once all that answer run with the same new key.
func (r rotation) carryOut(ctx context.Context, a *client.App, c *client.Client, oldKey string) (plan holonv1.RotationPlan, err error) {
	for _, m := range r.evict {
		if _, err := c.Do(ctx, client.Request{Method: http.MethodPost, Path: holonv1.EvictPath + "/" + url.PathEscape(m.Peer), Body: []byte("{}")}); err != nil {
			return plan, err
		}
		term.Fprintf(a.Out, "node/%s evicted\n", m.Name)
	}
	var ask holonv1.RotationRequest
	for _, m := range r.keep {
		ask.Keep = append(ask.Keep, m.Peer)
	}
	body, err := json.Marshal(ask)
	if err != nil {
		return plan, err
	}
	if err := cli.FollowRequest(ctx, a, c, client.Request{Method: http.MethodPost, Path: holonv1.RotationPath, Body: body}); err != nil {
		return plan, err
	}
	for until := time.Now().Add(restartTimeout); ; time.Sleep(restartInterval) {
		plan = holonv1.RotationPlan{}
		if err = c.Get(ctx, holonv1.RotationPath, nil, &plan); err == nil {
			err = unfinished(plan, oldKey)
		}
		if err == nil || ctx.Err() != nil || time.Now().After(until) {
			return plan, err
		}
	}
}

// unfinished says who is not known to have changed over.
func unfinished(plan holonv1.RotationPlan, oldKey string) error {
	for _, m := range plan.Members {
		switch {
		case m.Self && m.Key == oldKey:
			return fmt.Errorf("%s has not restarted", m.Name)
		case m.Barred:
		case m.Key == "":
			return fmt.Errorf("%s does not answer", m.Name)
		case m.Key != plan.Key:
			return fmt.Errorf("%s runs with other keys", m.Name)
		}
	}
	return nil
}

// conclude says what is left for the user to do.
func (r rotation) conclude(ctx context.Context, a *client.App, c *client.Client, plan holonv1.RotationPlan) {
	term.Fprintf(a.Out, "keys rotated: nothing on the disk of %s opens the cluster any more\n", r.evicted())
	term.Fprintf(a.Err, "The thief can read every object as it was, and the volumes, images and logs on the stolen disk. What is left to do:\n"+
		"  Replace each kubeconfig with the output of 'holon kubeconfig'.\n"+
		"  Remove the old 'holon private CA' from every device that trusts it, and install the output of 'holon ca'.\n"+
		"  Until then the thief can pose to those devices as any private name or address, the console's included.\n")
	for _, m := range plan.Members {
		if m.Barred {
			term.Fprintf(a.Err, "  Run 'holon node rejoin' on %s. Until then the old keys open that node.\n", m.Name)
		}
	}
	var secrets struct {
		Items []metav1.PartialObjectMetadata `json:"items"`
	}
	if err := c.Get(ctx, "/api/v1/secrets", nil, &secrets); err != nil {
		term.Fprintf(a.Err, "  Change what is in your Secrets, which cannot be listed now (%s).\n", client.ErrorText(err))
	} else if len(secrets.Items) > 0 {
		term.Fprintf(a.Err, "  Change the passwords, tokens and keys in these Secrets, and wherever they are accepted:\n")
	}
	for i := range secrets.Items {
		term.Fprintf(a.Err, "    %s/%s\n", secrets.Items[i].Namespace, secrets.Items[i].Name)
	}
	term.Fprintf(a.Err, "  If you make backups, send them to a new place with a new password: they hold the keys to new Secrets too.\n"+
		"  Look for workloads, RoleBindings and members that you did not make. They stay, and pods get new tokens.\n")
}
