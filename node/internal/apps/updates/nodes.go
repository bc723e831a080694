package updates

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/image/auth"
	"holon/node/internal/images"
	"holon/node/internal/shell/feature"
	"holon/node/internal/shell/peers"
	"holon/runtime"
)

// The questions between nodes.
const (
	holdsProtocol    = "/holon/updates/holds/1"
	registryProtocol = "/holon/updates/registry/1"
	pinProtocol      = "/holon/updates/pin/1"

	holdsTimeout    = time.Minute
	registryTimeout = 30 * time.Second
)

// holdsQuestion asks what names stand for on a node, and which images containers were made from.
type holdsQuestion struct {
	Names      []string `json:"names,omitempty"`
	Containers []string `json:"containers,omitempty"`
}

// holdsAnswer leaves out what the node does not have.
type holdsAnswer struct {
	Arch   string                   `json:"arch"`
	Images map[string]runtime.Image `json:"images"` // by name or container
}

// imageQuestion is about one image. Each node has the Secrets, so no credential travels.
type imageQuestion struct {
	Image     string   `json:"image"`
	Namespace string   `json:"namespace"`
	Secrets   []string `json:"secrets,omitempty"`
	Known     []string `json:"known,omitempty"`   // digests that need no second look
	MoveTag   bool     `json:"moveTag,omitempty"` // see holonv1.ImageFetch
	Trusted   bool     `json:"trusted,omitempty"`
	// AsNamed gets the image as a pod would, and does not pin it. NoRegistry is for a pod whose policy is Never.
	AsNamed    bool `json:"asNamed,omitempty"`
	NoRegistry bool `json:"noRegistry,omitempty"`
}

type imageAnswer struct {
	Image runtime.Image `json:"image"`
	Error string        `json:"error,omitempty"`
	Lasts bool          `json:"lasts,omitempty"` // the error is an images.Unavailable
}

// nodes is how the nodes of the cluster are asked, this one included.
type nodes interface {
	// able lists those in reach that have images.
	able() []string
	holds(ctx context.Context, node string, q holdsQuestion) (holdsAnswer, error)
	registry(ctx context.Context, node string, q imageQuestion) (runtime.Image, error)
	pin(ctx context.Context, node string, q imageQuestion) (runtime.Image, error)
}

// inspector is what a runtime with images can tell beyond runtime.Images. The methods of podman.Runtime explain it.
type inspector interface {
	ImageOfContainer(ctx context.Context, id string) (string, error)
	LookUpImage(ctx context.Context, ref string, auth runtime.Auth, known []string) (runtime.Image, error)
}

// mesh implements nodes.
type mesh struct {
	node                  *feature.Node
	needs                 Needs
	holdsCall             peers.Call[holdsQuestion, holdsAnswer]
	registryCall, pinCall peers.Call[imageQuestion, imageAnswer]
}

func serve(n *feature.Node, needs Needs) *mesh {
	m := &mesh{node: n, needs: needs}
	m.holdsCall = peers.Call[holdsQuestion, holdsAnswer]{Protocol: holdsProtocol, Here: m.holdsHere, Timeout: holdsTimeout}
	m.registryCall = imageCall(registryProtocol, m.registryHere)
	m.registryCall.Timeout = registryTimeout + peers.AnswerTimeout
	m.pinCall = imageCall(pinProtocol, m.pinHere) // no timeout: transfers and pulls end by themselves when they make no progress
	m.holdsCall.Serve(n.Peers)
	m.registryCall.Serve(n.Peers)
	m.pinCall.Serve(n.Peers)
	return m
}

// imageCall carries an error in words, since a stream only tells that there is no answer.
func imageCall(protocol string, here func(context.Context, imageQuestion) (runtime.Image, error)) peers.Call[imageQuestion, imageAnswer] {
	return peers.Call[imageQuestion, imageAnswer]{
		Protocol: protocol,
		Here: func(ctx context.Context, q imageQuestion) (a imageAnswer, err error) {
			if a.Image, err = here(ctx, q); err != nil {
				a.Error = err.Error()
				_, a.Lasts = errors.AsType[images.Unavailable](err)
			}
			return a, nil
		},
	}
}

func (m *mesh) able() (names []string) {
	for _, member := range m.node.View().Members {
		if member.Speaks(state.AppsLevel) && member.Status.Runtime != "process" && !member.Status.Witness {
			names = append(names, member.Name)
		}
	}
	return names
}

func (m *mesh) holds(ctx context.Context, node string, q holdsQuestion) (holdsAnswer, error) {
	return m.holdsCall.Ask(ctx, m.node.Peers, node, q)
}

func (m *mesh) registry(ctx context.Context, node string, q imageQuestion) (runtime.Image, error) {
	return opened(m.registryCall.Ask(ctx, m.node.Peers, node, q))
}

func (m *mesh) pin(ctx context.Context, node string, q imageQuestion) (runtime.Image, error) {
	return opened(m.pinCall.Ask(ctx, m.node.Peers, node, q))
}

func opened(a imageAnswer, err error) (runtime.Image, error) {
	if err == nil && a.Error != "" {
		if err = errors.New(a.Error); a.Lasts {
			err = images.Unavailable{Err: err}
		}
	}
	return a.Image, err
}

func (m *mesh) holdsHere(ctx context.Context, q holdsQuestion) (holdsAnswer, error) {
	a, refs := holdsAnswer{Arch: m.needs.Arch, Images: map[string]runtime.Image{}}, map[string]string{}
	for _, name := range q.Names {
		refs[name] = name
	}
	if rt, can := m.node.Runtime.(inspector); can {
		for _, container := range q.Containers {
			if id, err := rt.ImageOfContainer(ctx, container); err == nil { // or else it has just been replaced
				refs[container] = id
			}
		}
	}
	for key, ref := range refs {
		switch found, err := m.needs.Images.Local(ctx, ref); {
		case err == nil:
			a.Images[key] = found
		case runtime.KindOf(err) != runtime.ImageMissing && runtime.KindOf(err) != runtime.BadImageName:
			return a, err
		}
	}
	return a, nil
}

// registryHere tries each credential and then none, as a pull does. The first failure says the most.
func (m *mesh) registryHere(ctx context.Context, q imageQuestion) (found runtime.Image, first error) {
	ctx, cancel := context.WithTimeout(ctx, registryTimeout)
	defer cancel()
	rt, can := m.node.Runtime.(inspector)
	if !can {
		return found, fmt.Errorf("the runtime of %s cannot ask a registry", m.node.Name)
	}
	for _, credential := range append(m.auths(q), runtime.Auth{}) {
		found, err := rt.LookUpImage(ctx, q.Image, credential, q.Known)
		if err == nil {
			return found, nil
		}
		first = cmp.Or(first, err)
	}
	return found, first
}

func (m *mesh) pinHere(ctx context.Context, q imageQuestion) (runtime.Image, error) {
	auths := m.auths(q)
	if q.AsNamed {
		return m.needs.Images.Get(ctx, q.Image, auths, !q.NoRegistry)
	}
	found, err := m.needs.Images.Pin(ctx, q.Image, auths)
	if tag := tagOf(q.Image); err == nil && q.MoveTag && tag != "" {
		err = m.needs.Images.MoveTag(ctx, tag, found.ID, q.Trusted, auths)
	}
	return found, err
}

// auths are the credentials that may be for an image, the most particular first. As for a pod, a broken Secret is passed over.
func (m *mesh) auths(q imageQuestion) (auths []runtime.Auth) {
	var all []auth.Credential
	for _, name := range q.Secrets {
		var secret corev1.Secret
		if sealed, there := m.node.Cache.Get(cache.Key{Resource: state.Secrets, Namespace: q.Namespace, Name: name}); !there {
			continue
		} else if plain, err := m.needs.Open(sealed); err != nil || kinds.IntoGo(plain.Value(), &secret) != nil {
			continue
		}
		for _, key := range []string{corev1.DockerConfigJsonKey, corev1.DockerConfigKey} {
			found, _ := auth.Parse(secret.Data[key])
			all = append(all, found...)
		}
	}
	slices.SortStableFunc(all, func(a, b auth.Credential) int { return cmp.Compare(len(b.At), len(a.At)) })
	for _, c := range all {
		if c.IsFor(q.Image) && !slices.Contains(auths, c.Auth) {
			auths = append(auths, c.Auth)
		}
	}
	return auths
}
