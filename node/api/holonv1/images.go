package holonv1

import (
	"time"

	"holon/runtime"
)

// ImageSum is the trailer of an upload: the SHA-256 of the archive, in hex.
const ImageSum = "Holon-Sha256"

// ImageInfo is an image of the cluster's nodes.
type ImageInfo struct {
	ID    string   `json:"id"`
	Names []string `json:"names"`
	// Digests are those of its manifests: pods may name it by NAME@DIGEST or by DIGEST. Nodes of
	// the first versions do not say them.
	Digests []string `json:"digests,omitempty"`
	Size    int64    `json:"size"`
	Nodes   []string `json:"nodes"` // that have it
	// Origin is ImageOfHost if that is true on any of the nodes.
	Origin     string `json:"origin,omitempty"`
	Containers int    `json:"containers,omitempty"` // that are made from it, on all nodes
	// NamedBy is one object that names it. Rollback says that only an earlier revision of that does, or that it has finished.
	NamedBy  string    `json:"namedBy,omitempty"`
	Rollback bool      `json:"rollback,omitempty"`
	LastUsed time.Time `json:"lastUsed,omitzero"` // or brought; not known of the host's images
}

// The origins of an image.
const (
	ImageOfRegistry = "registry" // holon pulled it
	ImageLoaded     = "loaded"   // holon got it from an archive or from another node, and knows no registry for it
	ImageOfHost     = "host"     // holon did not bring it, or has no record of that
)

// ImageList is the answer to a list of images.
type ImageList struct {
	Items  []ImageInfo `json:"items"`
	Silent []string    `json:"silent"` // nodes that did not answer
}

// ImageCopy asks for copies of an image: on some nodes, or, if none is named, on all of
// the architecture of the node that is asked that are in reach.
type ImageCopy struct {
	Name  string   `json:"name"`
	ID    string   `json:"id,omitempty"` // empty: whatever has the name
	Nodes []string `json:"nodes,omitempty"`
}

// ImageProgress is one line of the answer to an upload: some with Progress, then one
// with Images or Error.
type ImageProgress struct {
	Progress string      `json:"progress,omitempty"`
	Images   []ImageInfo `json:"images,omitempty"`
	Error    string      `json:"error,omitempty"`
}

// ImageHoldings are the images that the nodes have under one name.
type ImageHoldings struct {
	Items  []ImageHolding `json:"items"`
	Silent []string       `json:"silent,omitempty"` // nodes that did not answer
}

// ImageHolding is the image that one node has under a name.
type ImageHolding struct {
	Node   string               `json:"node"`
	Arch   string               `json:"arch"`
	ID     string               `json:"id"`
	Used   int                  `json:"used"`             // containers there that are made from it
	Config *runtime.ImageConfig `json:"config,omitempty"` // nil if the node is too old to say
}

// ImagePull asks a node to get an image from its registry.
type ImagePull struct {
	Name string `json:"name"`
	Node string `json:"node,omitempty"` // empty: the one that is asked
	// DockerConfigs are the contents of image pull Secrets. The client sends them, so that it can use none that it cannot read.
	DockerConfigs [][]byte `json:"dockerConfigs,omitempty"`
}

// ImageRemoval asks for an image to be removed.
type ImageRemoval struct {
	Name  string // or a digest, or the beginning of an ID
	Node  string // empty: all in reach
	Force bool   // overrules the objections
}

// ImageRemoved is the outcome of an ImageRemoval.
type ImageRemoved struct {
	// Objections are why nothing was removed. The answer is then an error with the status 409.
	Objections []string           `json:"-"`
	Items      []ImageRemovedFrom `json:"items"`
	Silent     []string           `json:"silent,omitempty"` // nodes that did not answer, and keep what they have
}

// ImageRemovedFrom is what happened on one node.
type ImageRemovedFrom struct {
	Node  string   `json:"node"`
	ID    string   `json:"id"`
	Names []string `json:"names,omitempty"`
	Stays string   `json:"stays,omitempty"` // why only the names were removed
	Error string   `json:"error,omitempty"`
}
