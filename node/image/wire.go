package image

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"holon/node/image/internal/transfer"
	"holon/runtime"
)

// Protocol of the streams between nodes:
//
//	client -> server   request, one JSON line
//	server -> client   ask, list, layers, vouch, remove: JSON. read, blobs, get, pull: the frames of node/image/internal/transfer
const Protocol = "/holon/image/1"

const (
	requestMax = 4 << 10
	refMax     = 1 << 10
	listMax    = 8 << 20
	digestsMax = 16 // of one image, in an offer
)

// What a request is for.
const (
	opAsk  = "ask"  // who has Ref? answered with an offer
	opList = "list" // what is there? answered with a list of images
	opRead = "read" // the archive of ID from Offset on
	opGet  = "get"  // bring Ref to yourself; answered with waits and an end
	opPull = "pull" // ask a registry for Ref; answered like get. Nodes before level 6 reset the stream
	// Both are answered with a careAnswer. Nodes before level 7 reset the stream.
	opVouch  = "vouch"  // do you have ID, and are not removing it?
	opRemove = "remove" // carry out Removal for ID
	// Both go only to a node whose offer has Layered.
	opLayers = "layers" // which has ID? answered with a list of digests in hex, the lowest first
	opBlobs  = "blobs"  // the layers and the configuration of ID, each from its offset on; see blobsOf
)

type request struct {
	Op  string `json:"op"`
	Ref string `json:"ref,omitempty"`
	ID  string `json:"id,omitempty"`
	// Offset is how much the client has, and Prefix the SHA-256 of that, in hex.
	Offset int64  `json:"offset,omitempty"`
	Prefix string `json:"prefix,omitempty"`
	// Offsets has an element for each blob.
	Offsets []int64 `json:"offsets,omitempty"`
	// Config asks for the image's configuration in the offer, which may then be larger than requestMax.
	Config bool `json:"config,omitempty"`
	// Auths are the credentials to try for a pull.
	Auths []runtime.Auth `json:"auths,omitempty"`
	// Removal is the order of a remove.
	Removal *Removal `json:"removal,omitempty"`
}

// offer answers an ask. Without an ID the node does not have the image.
type offer struct {
	ID   string `json:"id,omitempty"`
	Size int64  `json:"size,omitempty"`
	Used int    `json:"used,omitempty"` // containers of it
	// Name is the whole one that it has there, and Digests are those of its manifests. Nodes of
	// the first versions say neither.
	Name    string   `json:"name,omitempty"`
	Digests []string `json:"digests,omitempty"`
	// Sources are where a registry had it, from level 7 on: see runtime.ImageNote.
	Sources []string `json:"sources,omitempty"`
	// Config is sent on request, from level 6 on.
	Config *runtime.ImageConfig `json:"config,omitempty"`
	// Layered says that the node can send this image by layer.
	Layered bool `json:"layered,omitempty"`
	// Micros is how many microseconds the node took to answer, which are no part of the round trip.
	Micros int64 `json:"micros,omitempty"`
}

func decodeRequest(line []byte) (request, error) {
	var r request
	if err := json.Unmarshal(line, &r); err != nil {
		return r, err
	}
	if len(r.Ref) > refMax || r.Offset < 0 || slices.ContainsFunc(r.Offsets, func(o int64) bool { return o < transfer.NotWanted }) || r.ID != "" && !isID(r.ID) {
		return r, fmt.Errorf("request %s of image %.80q %.80q from %d on", r.Op, r.Ref, r.ID, r.Offset)
	}
	return r, nil
}

// isID tells IDs, which also name files, from everything else.
func isID(id string) bool {
	for _, c := range []byte(id) {
		if (c < '0' || c > '9') && (c < 'a' || c > 'f') {
			return false
		}
	}
	return len(id) == 64
}

func validOffer(o offer) bool {
	return isID(o.ID) && o.Size >= 0 && o.Size <= archiveBytesMax && o.Used >= 0 && len(o.Digests) <= digestsMax &&
		!slices.ContainsFunc(o.Digests, func(d string) bool { return !isDigest(d) })
}

// isDigest tells what names a manifest.
func isDigest(s string) bool {
	id, ok := strings.CutPrefix(s, "sha256:")
	return ok && isID(id)
}

func decodeImages(r io.Reader) (list []runtime.Image, err error) {
	err = json.NewDecoder(io.LimitReader(r, listMax)).Decode(&list)
	return list, err
}
