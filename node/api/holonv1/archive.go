package holonv1

import (
	"fmt"
	"strings"

	"holon/node/api/access"
)

// ArchiveResult is the trailer of an export: its last ArchiveNote, in JSON.
const ArchiveResult = "Holon-Result"

// ArchiveRequest names a claim, and who wants to read or replace its files. The last three fields are for imports.
type ArchiveRequest struct {
	Actor     access.Actor `json:"actor"`
	Namespace string       `json:"namespace"`
	Claim     string       `json:"claim"`
	// Node gets the data of a claim that has none in reach. Empty: the node that is asked.
	Node string `json:"node,omitempty"`
	// Replace allows a claim that has data.
	Replace bool `json:"replace,omitempty"`
	// Await allows a claim that does not exist. The client creates it when a note says Staged, so that a failed
	// import leaves no claim behind, and no pod works on an empty volume while the archive is on its way.
	Await bool `json:"await,omitempty"`
}

// ArchiveNote says how far an export or import is. An import is answered with JSON lines of them.
type ArchiveNote struct {
	Node string `json:"node,omitempty"` // that has the files
	// Pods use the claim, or did at the beginning. One of another namespace is only called "another namespace's pod".
	Pods []string `json:"pods,omitempty"`
	// Staged: the whole archive is on the node's disk, and the claim is about to get it.
	Staged bool `json:"staged,omitempty"`

	// The last note has Done or Error.
	Done     bool   `json:"done,omitempty"`
	Error    string `json:"error,omitempty"`
	Entries  int64  `json:"entries,omitempty"`
	Bytes    int64  `json:"bytes,omitempty"` // of the regular files
	Volume   string `json:"volume,omitempty"`
	Replaced string `json:"replaced,omitempty"` // NODE/VOLUME, which is kept
}

// NotOnePointInTime is the warning of an export during which pods could write.
func NotOnePointInTime(pods []string) string {
	return fmt.Sprintf("the volume is in use by %s, so the archive is not one point in time, and a database in it may be damaged; "+
		"stop the pods first, or make a backup", strings.Join(pods, ", "))
}
