package compose

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/cmd/holon/client"
	"holon/cmd/holon/compose/convert"
	"holon/cmd/holon/compose/internal/source"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
	"holon/runtime"
)

// When images are pulled.
const (
	pullAlways  = types.PullPolicyAlways
	pullMissing = types.PullPolicyMissing
	pullNever   = types.PullPolicyNever
	pullNothing = "nothing" // never, and a missing image is no error: the command changes nothing
)

// pullersMax is how many nodes try to pull an image: another may have the credentials, or the right architecture.
const pullersMax = 3

// images finds and pulls those of a project, so that their IDs, VOLUMEs and HEALTHCHECKs are known before a workload is written.
type images struct {
	*commands
	cluster *cluster
	known   *convert.Cluster
	status  holonv1.ClusterStatus
	home    string // the project's node

	held   map[string][]convert.Holding // by name
	uses   map[string]convert.ImageUse
	pulled map[string]bool
	latest map[string][]string // the nodes whose image of a name counts, as after a pull
}

// usersOfImages lists the selected services by the names of their images.
func usersOfImages(p *project, built, pinned map[string]string) map[string][]string {
	users := map[string][]string{}
	for _, service := range p.selected {
		if slices.Contains(p.leftOut, service) {
			continue
		}
		name := cmp.Or(pinned[service], convert.ImageOf(p.Project, built, service))
		users[name] = append(users[name], service)
	}
	return users
}

// find returns the images of the selected services, by name. flag is that of --pull.
// It fails for one that it cannot look into: without a claim for its VOLUME, the next container would start empty.
func (m *images) find(ctx context.Context, p *project, built, pinned map[string]string, flag string) (map[string]convert.Image, error) {
	found, users := map[string]convert.Image{}, usersOfImages(p, built, pinned)
	plain := strings.HasPrefix(m.status.Runtime, "process") // then so are the members that have not been heard from
	if !slices.ContainsFunc(m.status.Members, func(n holonv1.MemberInfo) bool { return hasImages(n) && (n.Runtime != "" || !plain) }) {
		return found, nil
	}
	for _, name := range slices.Sorted(maps.Keys(users)) {
		image, err := m.findOne(ctx, p, name, users[name], flag)
		if err == nil && image.Config == nil && flag != pullNothing {
			err = fmt.Errorf("no node that answered can tell the VOLUMEs of image %s; try again when all do, or run: holon image load %[1]s", name)
		}
		if err != nil {
			service := users[name][0]
			return nil, fmt.Errorf("%s: services.%s.image: %w", source.Locate(p.files, []string{"services", service, "image"}, ""), service, err)
		}
		found[name] = image
	}
	return found, nil
}

// hasImages leaves out nodes with plain processes, and witnesses.
func hasImages(m holonv1.MemberInfo) bool {
	return m.State != "left" && m.Runtime != "process" && m.Runtime != "none"
}

// policyOf says when the image of some services is pulled.
func policyOf(p *project, name string, services []string, flag string) string {
	written := func(policy string) bool {
		return slices.ContainsFunc(services, func(s string) bool { return p.Services[s].PullPolicy == policy })
	}
	switch {
	case flag == pullNothing:
		return flag
	case convert.Builder(p.Project, services[0]) != "", strings.HasPrefix(name, "localhost/"): // no registry has these
		return pullNever
	case name != p.Services[services[0]].Image && flag != pullNever && !written(pullNever): // a pin, whose digest never moves
		return pullMissing
	case flag != "" && flag != "policy":
		return flag
	case written(pullAlways):
		return pullAlways
	case written(pullNever):
		return pullNever
	}
	return pullMissing
}

func (m *images) findOne(ctx context.Context, p *project, name string, services []string, flag string) (convert.Image, error) {
	use, policy := m.known.ImageUse(p.Project, name, services), policyOf(p, name, services, flag)
	all, silent, err := m.holdings(ctx, name)
	if err != nil {
		return convert.Image{}, err
	}
	var pulled []string
	if policy == pullAlways || policy == pullMissing && len(all) == 0 && len(use.Nodes) == 0 {
		pulled, err = m.pull(ctx, use)
		// As for a pod, pull_policy: always makes do with what is here while no registry responds.
		if err != nil && (len(all) == 0 || flag == pullAlways || !noRegistry(err)) {
			return convert.Image{}, err
		} else if err != nil {
			m.Warn(err.Error() + "; the nodes' copy is used")
		}
	}
	undescribed := len(all) > 0 && !slices.ContainsFunc(all, func(h convert.Holding) bool { return h.Config != nil })
	if undescribed && policy != pullNothing { // only older nodes have it
		if err := m.post(ctx, holonv1.CopyImagePath, holonv1.ImageCopy{Name: name, Nodes: []string{m.status.Node}}); err != nil {
			m.Warn(fmt.Sprintf("only nodes with an older holon have %s, and it cannot be copied: %v", name, err))
		}
	}
	if len(pulled) > 0 || undescribed {
		if all, silent, err = m.holdings(ctx, name); err != nil {
			return convert.Image{}, err
		}
	}
	if len(all) == 0 && len(use.Nodes) == 0 && policy != pullNothing && (!use.Known || len(silent) == 0) {
		return convert.Image{}, fmt.Errorf("no node that answered has %s, and it is not pulled; run: holon image load %[1]s", name)
	}
	if m.held == nil {
		m.held, m.uses = map[string][]convert.Holding{}, map[string]convert.ImageUse{}
		m.pulled = map[string]bool{}
	}
	m.held[name], m.uses[name], m.pulled[name] = all, use, len(pulled) > 0
	return use.Choose(all, silent, m.status.Node, slices.Concat(pulled, m.latest[name])), nil
}

func (m *images) holdings(ctx context.Context, name string) (all []convert.Holding, silent []string, err error) {
	var found holonv1.ImageHoldings
	query := url.Values{"name": {name}}
	if err = m.cluster.Get(ctx, holonv1.FindImagePath, query, &found); apierrors.IsForbidden(err) {
		err = confinedError(err, m.cluster.Get(ctx, holonv1.FindImageForPath+"/"+m.cluster.Namespace, query, &found))
	}
	switch {
	case apierrors.IsNotFound(err) || apierrors.IsMethodNotSupported(err):
		return nil, nil, fmt.Errorf("the holon on %s is too old to tell the VOLUMEs of an image; update it, or ask another node", m.status.Node)
	case err != nil:
		return nil, nil, fmt.Errorf("cannot look at image %s: %s", name, client.ErrorText(err))
	}
	for _, h := range found.Items {
		all = append(all, convert.Holding(h))
	}
	return all, found.Silent, nil
}

// pull gets an image from its registry, once for each architecture that runs it, and returns the nodes that did so.
func (m *images) pull(ctx context.Context, use convert.ImageUse) (pulled []string, err error) {
	request := holonv1.ImagePull{Name: use.Name, DockerConfigs: m.pullSecrets(ctx)}
	term.Fprintf(m.Err, "pulling %s\n", use.Name)
	var able []string
	for _, member := range m.status.Members {
		if hasImages(member) && member.State == "alive" && member.Level >= tuningLevel {
			able = append(able, member.Name)
		}
	}
	wanted := slices.DeleteFunc(slices.Concat(use.Nodes, []string{m.home}, able), func(node string) bool { return !slices.Contains(able, node) })
	var tried []string
	for _, node := range wanted {
		sameArch := slices.ContainsFunc(pulled, func(other string) bool { return m.archOf(other) == m.archOf(node) })
		hopeless := len(tried)-len(pulled) >= pullersMax || noRegistry(err) || ctx.Err() != nil
		if slices.Contains(tried, node) || sameArch || hopeless || len(pulled) > 0 && !slices.Contains(use.Nodes, node) {
			continue
		}
		tried, request.Node = append(tried, node), node
		if failure := m.askToPull(ctx, request); failure == nil {
			pulled = append(pulled, node)
		} else {
			err = cmp.Or(err, fmt.Errorf("%s cannot pull %s: %w; check the name and the credentials, or use 'holon image load'", node, use.Name, failure))
		}
	}
	if len(pulled) > 0 {
		return pulled, nil
	}
	return nil, cmp.Or(err, fmt.Errorf("no node in reach can be told to pull %s; update holon on one that has Podman", use.Name))
}

func (m *images) askToPull(ctx context.Context, request holonv1.ImagePull) error {
	err := m.post(ctx, holonv1.PullImagePath, request)
	if apierrors.IsForbidden(err) {
		err = confinedError(err, m.post(ctx, holonv1.PullImageForPath+"/"+m.cluster.Namespace, request))
	}
	return err
}

func noRegistry(err error) bool {
	return err != nil && strings.Contains(err.Error(), runtime.NoRegistryWords)
}

func (m *images) archOf(node string) string {
	for i := range m.known.Nodes {
		if m.known.Nodes[i].Name == node {
			return m.known.Nodes[i].Status.NodeInfo.Architecture
		}
	}
	return ""
}

// pullSecrets are the credentials that the project's pods would pull with. As for them, a pull goes on without one that is missing.
func (m *images) pullSecrets(ctx context.Context) (configs [][]byte) {
	k := m.cluster
	var account corev1.ServiceAccount
	_ = k.Get(ctx, client.MustResource("serviceaccounts").Path(k.Namespace, "default"), nil, &account) // the namespace may be new
	for _, use := range account.ImagePullSecrets {
		var secret corev1.Secret
		if err := k.Get(ctx, client.MustResource("secrets").Path(k.Namespace, use.Name), nil, &secret); err != nil {
			m.Warn("images are pulled without the Secret " + use.Name + ": " + client.ErrorText(err))
		}
		for _, key := range []string{corev1.DockerConfigJsonKey, corev1.DockerConfigKey} {
			if text := secret.Data[key]; text != nil {
				configs = append(configs, text)
			}
		}
	}
	return configs
}

// spread gives the chosen images to the nodes that have others under their names, so that no container starts from an old one.
// A node that cannot get one is added to the image's Others.
func (m *images) spread(ctx context.Context, chosen map[string]convert.Image) (missed bool, _ error) {
	for _, name := range slices.Sorted(maps.Keys(chosen)) {
		for _, h := range m.held[name] {
			id := chosen[name].Spread[h.Node]
			if id == "" {
				continue
			}
			err := m.post(ctx, holonv1.CopyImagePath, holonv1.ImageCopy{Name: name, ID: id, Nodes: []string{h.Node}})
			if apierrors.IsForbidden(err) && m.pulled[name] { // only the registry may decide what a name means to other namespaces
				err = m.askToPull(ctx, holonv1.ImagePull{Name: name, Node: h.Node, DockerConfigs: m.pullSecrets(ctx)})
			}
			if err != nil && slices.Contains(m.uses[name].Nodes, h.Node) {
				return false, fmt.Errorf("%s runs an old %s, and cannot get the new one: %w", h.Node, name, err)
			} else if err != nil {
				chosen[name].Others[h.Node], missed = h.ID, true
				m.Warn(fmt.Sprintf("%s keeps another image named %s: %v", h.Node, name, err))
			}
		}
	}
	return missed, nil
}

// post makes a node pull or copy an image, and waits for the outcome.
func (m *images) post(ctx context.Context, path string, request any) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	answer, err := m.cluster.Open(ctx, client.Request{Method: http.MethodPost, Path: path, Body: body})
	if err != nil {
		return err
	}
	defer answer.Close()
	progress := m.StartProgress("waiting for an image")
	defer progress.Stop()
	for lines := json.NewDecoder(answer); ; {
		var line holonv1.Progress
		switch err := lines.Decode(&line); {
		case err != nil:
			return cmp.Or(context.Cause(ctx), fmt.Errorf("%s broke off its answer: %w", m.status.Node, err))
		case line.Error != "":
			return errors.New(line.Error)
		case line.Done:
			return nil
		}
		progress.Update("%s", line.Progress)
	}
}
