package access

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"holon/crdt/state"
	"holon/node/api/cache"
)

// Revocation ends a credential, or all of a user, for good. There are only ever more of
// them, so of two sides of a partition that has one wins; a side that has not heard of it
// honours the credential until it does.
type Revocation struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              RevocationSpec `json:"spec"`
}

// RevocationSpec names what is revoked: one of serial, user and unlisted.
type RevocationSpec struct {
	Serial   string    `json:"serial,omitempty"` // of a credential, in lower-case hexadecimal
	User     string    `json:"user,omitempty"`   // whatever credentials he has or gets
	Unlisted *Unlisted `json:"unlisted,omitempty"`
	Reason   string    `json:"reason,omitempty"`
}

// Unlisted are the credentials of AdminUser that earlier versions issued without noting their serials.
type Unlisted struct {
	Except []string `json:"except,omitempty"` // serials
}

// UnlistedName is that of the Revocation of Unlisted credentials.
const UnlistedName = "unlisted"

// NewRevocation gives the same thing the same name, so that two sides of a partition that revoke it
// make one object.
func NewRevocation(spec RevocationSpec) *Revocation {
	r := &Revocation{Spec: spec}
	kind := state.Builtin().Look(state.Revocations)
	r.APIVersion, r.Kind = kind.APIVersion, kind.Kind
	switch {
	case spec.Serial != "":
		r.Name = "serial-" + spec.Serial
	case spec.Unlisted != nil:
		r.Name = UnlistedName
	default:
		sum := sha256.Sum256([]byte(spec.User))
		r.Name = "user-" + hex.EncodeToString(sum[:8])
	}
	return r
}

// DeepCopyObject implements runtime.Object.
func (r *Revocation) DeepCopyObject() runtime.Object {
	out := *r
	r.ObjectMeta.DeepCopyInto(&out.ObjectMeta)
	if r.Spec.Unlisted != nil {
		out.Spec.Unlisted = &Unlisted{Except: slices.Clone(r.Spec.Unlisted.Except)}
	}
	return &out
}

// revocations are what one state revokes.
type revocations struct {
	why      map[string]string // by serialOf and userOf
	named    map[string]string // the serial that the Revocation of a name ends
	unlisted []RevocationSpec
}

func serialOf(serial string) string { return "serial " + serial }

func userOf(name string) string { return "user " + name }

// revokedBy reads what one state revokes. Of an object with several versions each counts.
func revokedBy(s *cache.State) *revocations {
	all := &revocations{why: map[string]string{}, named: map[string]string{}}
	for _, o := range s.List(state.Revocations, "") {
		for _, spec := range readVersions(&o, func(r *Revocation) RevocationSpec { return r.Spec }) {
			spec.Reason = cmp.Or(spec.Reason, "see revocation "+o.Name)
			if spec.Serial != "" {
				all.why[serialOf(spec.Serial)], all.named[o.Name] = spec.Reason, spec.Serial
			}
			if spec.User != "" {
				all.why[userOf(spec.User)] = spec.Reason
			}
			if spec.Unlisted != nil {
				all.unlisted = append(all.unlisted, spec)
			}
		}
	}
	return all
}

// revocationOf says in words that a user, his credential, or who acts as him is revoked.
func revocationOf(revoked *revocations, u User) error {
	why, is := revoked.why[serialOf(u.serial)]
	for _, spec := range revoked.unlisted {
		if !is && u.Bearer() == AdminUser && IsEarlier(u.serial) && !slices.Contains(spec.Unlisted.Except, u.serial) {
			why, is = spec.Reason, true
		}
	}
	if is {
		return denied("this credential (serial %s, user %q) is revoked: %s", u.serial, u.Bearer(), why)
	}
	for _, name := range []string{u.Bearer(), u.Name} {
		if why, is := revoked.why[userOf(name)]; is {
			return denied("user %q is revoked: %s", name, why)
		}
	}
	return nil
}
