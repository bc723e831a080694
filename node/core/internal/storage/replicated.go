package storage

import (
	"cmp"
	"fmt"
	"maps"
	"strings"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core/internal/step"
)

// A replicated volume is listed on every node that has an image of it, and its claim's Node is its primary. Pods can use it only
// while it is mounted there, which package replicated decides.

// Image is how the image of a replicated volume stands on this node.
type Image struct {
	Usable, Mounted bool
	Waits           string // why it is not mounted, if that is known
	Renamed         bool   // it is about to be
}

// SetImages takes all images of this node. Before the first call, nothing is known of them.
func (st *Storage) SetImages(images map[string]Image) {
	before := st.images
	st.images = images
	if (before == nil) != (images == nil) || !maps.Equal(before, images) {
		st.env.Journal.Note(step.MountsChanged)
	}
	for _, changed := range []map[string]Image{before, images} {
		for _, volume := range step.SortedKeys(changed) {
			if claim := st.ClaimOf(volume); claim != nil && (before == nil || before[volume] != images[volume]) {
				st.noteClaimants(claim.Key)
			}
		}
	}
}

// Incomplete reports whether a volume here is an image that holds no state of its volume.
func (st *Storage) Incomplete(volume string) bool {
	return state.Replicated(volume) && !st.images[volume].Usable
}

// unmounted reports whether a volume is known not to be mounted. A pod that has it has lost its files.
func (st *Storage) unmounted(volume string) bool {
	return st.images != nil && state.Replicated(volume) && !st.images[volume].Mounted
}

// LostMount reports whether one of the volumes with which a pod was made has been unmounted under it.
func (st *Storage) LostMount(has map[string]string) bool {
	for _, volume := range has {
		if st.unmounted(volume) {
			return true
		}
	}
	return false
}

// Unmounted says why a pod has to wait for one of its replicated volumes; empty if it need not.
func (st *Storage) Unmounted(m Mounts) string {
	for _, use := range m.Uses {
		volume, _ := st.VolumeOf(m, &use)
		if image := st.images[volume]; state.Replicated(volume) && !image.Mounted {
			_, _, name := use.Claim.Split()
			return fmt.Sprintf("persistentvolumeclaim %q is not mounted: %s", name, cmp.Or(image.Waits, "that is under way"))
		}
	}
	return ""
}

// HasTakenOver reports whether one of a pod's volumes is replicated and mounted here, so that no pod elsewhere can write to it,
// and a node disowns what it has left of such a pod.
func (st *Storage) HasTakenOver(from string, m Mounts) bool {
	for _, use := range m.Uses {
		if volume, _ := st.VolumeOf(m, &use); st.images[volume].Mounted && st.statuses.Of(from).Disowns(volume) {
			return true
		}
	}
	return false
}

// Founded is the name of a replicated volume that is made here.
func (st *Storage) Founded(volume string) string {
	own, _ := st.roster.Member(st.env.Node)
	return state.FoundedBy(volume, string(own.Peer))
}

// classOf reports whether a claim's next volume is replicated, and returns the parameters of its StorageClass.
func (st *Storage) classOf(claim *state.Claim) (replicated bool, parameters map[string]any) {
	return st.class(claim.Class())
}

func (st *Storage) class(class string) (replicated bool, parameters map[string]any) {
	if class == valid.LocalClass {
		return false, nil
	}
	stored, found, err := state.DecodeObject(st.env.Records.Record(state.MakeKey(state.StorageClasses, "", class)))
	if !found || err != nil {
		return class == valid.ReplicatedClass, nil
	}
	parameters, _ = stored.Value["parameters"].(map[string]any)
	return stored.Value["provisioner"] == valid.ReplicatedProvisioner, parameters
}

// Replicates reports whether a claim's next volume is replicated.
func (st *Storage) Replicates(claim *state.Claim) bool {
	replicated, _ := st.classOf(claim)
	return replicated
}

// noteClass notes the workloads that wait for a volume of a StorageClass, since not every node can make one of each.
func (st *Storage) noteClass(key state.Key) {
	if resource, _, class := key.Split(); resource == state.StorageClasses {
		for _, key := range step.SortedKeys(st.claims) {
			if claim := st.claims[key]; claim.Node == "" && claim.Class() == class {
				st.noteClaimants(key)
			}
		}
	}
}

// ofClass is the name under which a new volume of a claim is made here.
func (st *Storage) ofClass(claim *state.Claim, volume string) string {
	if replicated, _ := st.classOf(claim); replicated {
		return st.Founded(volume)
	}
	return volume
}

// checkLevel fails while a member would take a replicated volume for a directory on the node that made it.
func (st *Storage) checkLevel(volume string) error {
	if old := st.roster.Levels.TooOld(state.ReplicasLevel); state.Replicated(volume) && len(old) > 0 {
		return fmt.Errorf("%w: replicated volumes are not supported by the version of holon on %s; update it there first", step.ErrStays, strings.Join(old, ", "))
	}
	return nil
}

// takeParameters copies those of its class into a claim's annotations, so that a volume keeps them if the class is deleted.
func (st *Storage) takeParameters(claim *state.Claim) error {
	replicated, parameters := st.classOf(claim)
	values := map[string][]byte{}
	for _, name := range valid.ReplicaAnnotations {
		value, given := parameters[strings.TrimPrefix(name, valid.ParameterPrefix)].(string)
		if _, own := claim.Annotations()[name]; replicated && given && !own {
			values["/metadata/annotations/"+strings.ReplaceAll(name, "/", "~1")] = state.EncodeRegister(value)
		}
	}
	if len(values) == 0 {
		return nil
	}
	return st.env.Set(claim.Key, claim.UID, values)
}

// copyInReach names a node other than its primary that has a complete image of a claim's volume; empty if there is none.
func (st *Storage) copyInReach(claim *state.Claim) string {
	for _, node := range claim.Custody.Copies {
		if image := st.statuses.Of(node).Image(claim.Volume); st.statuses.Believed(node) && image != nil && image.Usable {
			return node
		}
	}
	return ""
}

// serves reports whether the primary of a claim's volume says that it has it mounted.
func (st *Storage) serves(claim *state.Claim) bool {
	image := st.statuses.Of(claim.Node).Image(claim.Volume)
	return st.statuses.Believed(claim.Node) && image != nil && image.Primary && image.Mounted
}
