package holonv1

// MovedPath takes a POST of a NodeMove, and answers with NodeMoved. It may choose new voters, so it needs the same right as that.
const MovedPath = Path + "/quorum/moved"

// NodeMove confirms that the data directory of a node was moved, and neither restored nor cloned.
type NodeMove struct {
	Node   string `json:"node,omitempty"` // empty: the one that is asked
	DryRun bool   `json:"dryRun,omitempty"`
}

// NodeMoved is what goes on after that. Both lists are empty if nothing was waiting.
type NodeMoved struct {
	Node   string   `json:"node"`
	Claims []string `json:"claims,omitempty"` // NAMESPACE/NAME of those whose primary it is again
	Voters []string `json:"voters,omitempty"` // the new ones, if the former ones had no majority without it
}
