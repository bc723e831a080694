package state

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"holon/crdt"
	"holon/crdt/state/valid"
)

// A replicated volume has images of the same name on several nodes. The name ends in a mark of the machine that made it,
// so that what two sides of a split have made for one claim is never taken for copies of each other.
const foundedInfix = "-at-"

// FoundedBy is the name of a replicated volume that a peer makes.
func FoundedBy(volume, peer string) string {
	sum := sha256.Sum256([]byte(peer))
	return unfounded(volume) + foundedInfix + hex.EncodeToString(sum[:4])
}

// Replicated reports whether a name is that of a replicated volume.
func Replicated(volume string) bool {
	_, ours := ClaimOfVolume(volume)
	return ours && strings.Contains(volume, foundedInfix)
}

func unfounded(volume string) string {
	bare, _, _ := strings.Cut(volume, foundedInfix)
	return bare
}

// Replicated reports whether a claim is bound to a replicated volume.
func (b *Binding) Replicated() bool { return Replicated(b.Volume) }

// Custody says which nodes have a replicated volume. Its primary writes it, ranked by Term. It tells the scheduler and the
// copies what to do, but the safety of the data does not rest on it.
type Custody struct {
	Term    uint64   `json:"term"`
	Primary string   `json:"primary"`
	Copies  []string `json:"copies,omitempty"`
	// Current are the copies that the voters would allow to take over, as the primary last knew.
	Current []string `json:"current,omitempty"`
	// Heir is the seat to which the last primary has handed this term, until that has begun it.
	Heir string `json:"heir,omitempty"`
	// Beat rises every few minutes.
	Beat uint64 `json:"beat,omitempty"`
	// Size is that of the primary's image in bytes; a primary of an earlier release leaves it out. Fitted is that of the file system in it,
	// while that is smaller.
	Size   int64 `json:"size,omitempty"`
	Fitted int64 `json:"fitted,omitempty"`
}

// CustodyPath is the hidden register of a claim that has the Custody of a volume. Each volume has its own, so that only the
// Binding decides which of them counts.
func CustodyPath(volume string) string { return "#custody/" + volume }

// Nodes lists the primary and the copies.
func (c *Custody) Nodes() []string { return slices.Concat([]string{c.Primary}, c.Copies) }

// ClaimClass is the hidden register with the class of a claim that was converted, since its spec cannot change.
const ClaimClass = "#class"

// readCustody makes Node the primary of a replicated volume. The Binding goes on naming the node that made it.
func (c *Claim) readCustody(live *crdt.Object) error {
	err := DecodeRegisters(c.Key, live, map[string]any{ClaimClass: &c.Converted, CustodyPath(c.Volume): &c.Custody})
	if c.Replicated() && c.Custody.Primary == "" {
		c.Custody.Primary = c.Node
	} else if c.Replicated() {
		c.Node = c.Custody.Primary
	}
	if c.Converted != "" && c.Converted != c.class() {
		c.firstClass, c.spec.StorageClassName = new(c.class()), &c.Converted
		ShowClass(live, c.Object)
	}
	return err
}

// ShowClass puts the class that a conversion has given a claim into its decoded object. Other objects stay as they are.
func ShowClass(live *crdt.Object, value map[string]any) {
	var class string
	if json.Unmarshal(live.Registers[ClaimClass].Value, &class) == nil && class != "" {
		object(value, "spec")["storageClassName"] = class
	}
}

// Class is that of the claim's next volume.
func (c *Claim) Class() string { return c.class() }

// provisioner names who has made the volume of a bound claim.
func (c *Claim) provisioner() string {
	if c.Replicated() {
		return valid.ReplicatedProvisioner
	}
	return LocalProvisioner
}

// capacity is the size of that volume. An image has a least size, is rounded up, and may not have grown to the request.
func (c *Claim) capacity() string {
	if request := c.spec.Resources.Requests.Storage(); c.Replicated() && request.Value() != c.fileSystemSize() {
		return resource.NewQuantity(c.fileSystemSize(), resource.BinarySI).String()
	}
	return c.Request
}

func (c *Claim) fileSystemSize() int64 { return cmp.Or(c.Custody.Fitted, c.ImageSize()) }

// resizing is the condition of a claim whose volume has less than it asks for.
func (c *Claim) resizing() map[string]any {
	kind := corev1.PersistentVolumeClaimResizing
	if c.WantedSize() <= c.ImageSize() {
		kind = corev1.PersistentVolumeClaimFileSystemResizePending
	}
	return condition(string(kind), true, "NotGrown", "its volume has "+c.capacity()+"; if it stays at that, 'holon status' says why")
}

// Annotations are those of the claim.
func (c *Claim) Annotations() map[string]string { return c.annotations }

// Policy is what the claim asks of a replicated volume.
func (c *Claim) Policy() valid.ReplicaPolicy { return valid.ReplicaPolicyOf(c.annotations) }

// Bounds of the size of a replicated volume.
const (
	ReplicatedLeast = valid.ReplicatedLeast
	ReplicatedMost  = valid.ReplicatedMost
)

// ImageSize is the size of a replicated volume for a request of some bytes.
func ImageSize(request int64) int64 { return valid.ImageSize(request) }

// ImageSize is the size of the claim's volume, if that is replicated. Until its primary has said, it is WantedSize.
func (c *Claim) ImageSize() int64 { return cmp.Or(c.Custody.Size, c.WantedSize()) }

// WantedSize is the size of a replicated volume for the claim's request.
func (c *Claim) WantedSize() int64 {
	request := c.spec.Resources.Requests[corev1.ResourceStorage]
	return ImageSize(request.Value())
}

// AwaitsMount is the reason of a pod whose replicated volume is not mounted yet.
const AwaitsMount = "VolumeNotMounted"

// TooLarge reports whether the claim asks for more than a replicated volume can have.
func (c *Claim) TooLarge() bool {
	return c.spec.Resources.Requests.Storage().CmpInt64(ReplicatedMost) > 0
}

// Disks is what a node says of replicated volumes. It is zero for a node of an earlier release.
type Disks struct {
	Able    bool     `cbor:"1,keyasint,omitempty"`
	Reason  string   `cbor:"2,keyasint,omitempty"` // why not
	Address string   `cbor:"3,keyasint,omitempty"` // of its engine
	Key     [32]byte `cbor:"4,keyasint,omitzero"`
	Free    int64    `cbor:"5,keyasint,omitempty"` // bytes for further images, rounded down
	Images  []Image  `cbor:"6,keyasint,omitempty"` // by volume
}

// Image is a node's image of one replicated volume.
type Image struct {
	Volume string `cbor:"1,keyasint"`
	Term   uint64 `cbor:"2,keyasint,omitempty"`
	// Usable says that it holds some state of the volume. Failed says that its disk has refused it, or that it could not be created.
	Usable  bool   `cbor:"3,keyasint,omitempty"`
	Failed  bool   `cbor:"4,keyasint,omitempty"`
	Problem string `cbor:"5,keyasint,omitempty"`
	// Of an image that nothing writes now: how far it came in the stream of its term, and when, in seconds since 1970.
	Position uint64 `cbor:"6,keyasint,omitempty"`
	Written  int64  `cbor:"7,keyasint,omitempty"`

	Size int64 `cbor:"30,keyasint,omitempty"` // in bytes

	// Refused says that the voters do not let it take over, whatever the Custody says.
	Refused bool `cbor:"12,keyasint,omitempty"`
	// AsksWaivers says that a primary has stopped and cannot reach the voters. A copy answers with Waived, the term from which it
	// has promised never to take over.
	AsksWaivers bool   `cbor:"22,keyasint,omitempty"`
	Waived      uint64 `cbor:"23,keyasint,omitempty"`

	Primary bool `cbor:"8,keyasint,omitempty"` // the node takes itself for that, or is asking the voters for it
	Mounted bool `cbor:"9,keyasint,omitempty"`
	// Waits says for what a primary waits before it mounts the volume, or acknowledges writes.
	Waits  string      `cbor:"10,keyasint,omitempty"`
	Copies []ImageCopy `cbor:"11,keyasint,omitempty"`
	Flaw   Flaw        `cbor:"20,keyasint,omitzero"`

	// Frozen says that a primary has frozen the volume's pods, because it is cut off.
	Frozen bool `cbor:"31,keyasint,omitempty" json:",omitempty"`
	// Yields says why a primary asks a current copy to take over. It goes on until one does.
	Yields string `cbor:"32,keyasint,omitempty" json:",omitempty"`
	// Tried says that the volume or its pods have failed to start on this node, and have not run anywhere since.
	Tried bool `cbor:"33,keyasint,omitempty" json:",omitempty"`
}

// Flaw is what is wrong with the file system in a primary's image: NearlyFull, Full, ReadOnly or Damaged. It is zero if nothing is.
type Flaw struct {
	Kind string `cbor:"1,keyasint,omitempty"`
	Why  string `cbor:"2,keyasint,omitempty"`
}

// ImageCopy is a copy as its primary sees it.
type ImageCopy struct {
	Node    string       `cbor:"1,keyasint"`
	State   ReplicaState `cbor:"2,keyasint"`
	Lag     int64        `cbor:"3,keyasint,omitempty"` // in bytes, rounded down
	Percent int          `cbor:"4,keyasint,omitempty"`
	Differs []int64      `cbor:"5,keyasint,omitempty"` // offsets at which a scrub has found another content
	Problem string       `cbor:"6,keyasint,omitempty"`
}

// Bounds of Disks.
const (
	ImagesMax      = 64
	imageCopiesMax = 8 // also of the offsets of each
)

func (d *Disks) bounded() bool {
	return len(d.Images) <= ImagesMax && !slices.ContainsFunc(d.Images, func(i Image) bool {
		return len(i.Copies) > imageCopiesMax || slices.ContainsFunc(i.Copies, func(c ImageCopy) bool { return len(c.Differs) > imageCopiesMax })
	})
}

// Image finds that of a volume; nil if there is none. s may be nil.
func (s *NodeStatus) Image(volume string) *Image {
	if s != nil {
		if at := slices.IndexFunc(s.Disks.Images, func(i Image) bool { return i.Volume == volume }); at >= 0 {
			return &s.Disks.Images[at]
		}
	}
	return nil
}

// ReplicaState is what one image of a replicated volume is, for users.
type ReplicaState string

// The states of an image.
const (
	ReplicaPrimary      ReplicaState = "Primary"
	ReplicaCurrent      ReplicaState = "Current"      // it has every acknowledged write
	ReplicaFollowing    ReplicaState = "Following"    // it gets every write, but none waits for it
	ReplicaBehind       ReplicaState = "Behind"       // it holds an earlier state of the volume
	ReplicaInconsistent ReplicaState = "Inconsistent" // it is being built or catches up, so it holds no state
	ReplicaAway         ReplicaState = "Away"
	ReplicaFailed       ReplicaState = "Failed"
)

// InStep reports whether an image gets every write.
func (s ReplicaState) InStep() bool {
	return s == ReplicaPrimary || s == ReplicaCurrent || s == ReplicaFollowing
}
