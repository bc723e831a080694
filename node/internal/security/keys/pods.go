package keys

import (
	"errors"
	"fmt"
	"slices"

	"holon/crdt/state"
	"holon/node/api/access"
	"holon/node/core"
	"holon/runtime"
)

var errNoIssuer = errors.New("this node has no key to sign tokens with")

// podToken makes a token for a file of the pod of an order. The core has looked whether it
// can be made; what has changed since is for the next attempt, which the core makes soon.
func (k *Keeper) podToken(o core.Order, want *core.AccountToken) ([]byte, error) {
	if k.issuer == nil {
		return nil, secretError(o, runtime.Unavailable, errNoIssuer)
	}
	ask := access.AccountTokenRequest{
		Namespace: o.Spec.Namespace, Account: want.Account, Pod: o.Spec.Name, PodUID: o.Spec.UID, Life: want.Life,
	}
	if want.Audience != "" {
		ask.Audiences = []string{want.Audience}
	}
	made, err := k.issuer.AccountToken(ask)
	if err != nil {
		return nil, secretError(o, runtime.Unavailable, err)
	}
	return []byte(made.Token), nil
}

// OpenSpec is the pod of an order with its secrets opened and its tokens made, in a copy
// that lives as long as the call of the runtime: the order itself goes back to the
// core and stays sealed.
func (k *Keeper) OpenSpec(o core.Order) (runtime.Spec, error) {
	spec := *o.Spec
	if len(o.Sealed) == 0 {
		return spec, nil
	}
	spec.Containers = slices.Clone(spec.Containers)
	for i := range spec.Containers {
		spec.Containers[i].Env = slices.Clone(spec.Containers[i].Env)
	}
	spec.Volumes = slices.Clone(spec.Volumes)
	for i := range spec.Volumes {
		spec.Volumes[i].Files = slices.Clone(spec.Volumes[i].Files)
	}
	for _, use := range o.Sealed {
		if use.ForPull {
			continue // opened if an image has to be pulled
		}
		if use.Token != nil {
			token, err := k.podToken(o, use.Token)
			if err != nil {
				return spec, err
			}
			spec.Volumes[use.Volume].Files[use.File].Data = token
			continue
		}
		plain, err := k.OpenValue(use)
		if err != nil {
			return spec, secretError(o, runtime.Unavailable, k.sealedError(use.Secret, err))
		}
		if use.InFile {
			spec.Volumes[use.Volume].Files[use.File].Data = plain
			continue
		}
		env := &spec.Containers[use.Container].Env[use.Env]
		if slices.Contains(plain, 0) {
			return spec, secretError(o, runtime.BadSpec, fmt.Errorf(
				"the value for variable %s, %s of %s, contains a zero byte, which environment variables cannot: use a file",
				env.Name, use.Path, use.Secret))
		}
		env.Value = string(plain)
	}
	return spec, nil
}

func secretError(o core.Order, kind runtime.Kind, err error) error {
	return &runtime.Error{Kind: kind, Op: o.Kind.String() + " " + string(o.Run), Err: err}
}

// OpenValue opens one value that an order carries.
func (k *Keeper) OpenValue(use core.SealedUse) ([]byte, error) {
	return state.OpenRegister(use.Secret, use.UID, use.Path, use.Value, k.ring.find)
}
