package holonv1

import "time"

// AuditPath takes GET with the fields of an AuditQuery as parameters, and answers with an AuditList.
const AuditPath = Path + "/audit"

// AuditEntry is one request that changed something, opened a session, or was refused. It has no value of any object.
type AuditEntry struct {
	Time time.Time `json:"time"`
	Node string    `json:"node"` // that was asked
	User string    `json:"user"` // empty: the request had no valid credential
	// By is who acted as User, if that was somebody else.
	By     string `json:"by,omitempty"`
	Source string `json:"source,omitempty"` // the client's address; empty at the node's socket
	Agent  string `json:"agent,omitempty"`  // what the client calls itself

	Verb        string `json:"verb"`
	Resource    string `json:"resource,omitempty"` // PLURAL.GROUP, or a path that names no object
	Subresource string `json:"subresource,omitempty"`
	Namespace   string `json:"namespace,omitempty"`
	Name        string `json:"name,omitempty"`
	Code        int    `json:"code"` // of the answer
	// Changed are the first of the fields that it changed, or of the objects that it deleted together.
	Changed []string `json:"changed,omitempty"`
	Notes   []string `json:"notes,omitempty"` // from Pod Security and from policies that audit
	// Missed counts the requests of this user before it for which the record had no room.
	Missed int `json:"missed,omitempty"`
}

// AuditQuery selects entries. An empty field selects all.
type AuditQuery struct {
	User      string        `json:"user,omitempty"` // or who acted as another
	Resource  string        `json:"resource,omitempty"`
	Namespace string        `json:"namespace,omitempty"`
	Name      string        `json:"name,omitempty"`
	Refused   bool          `json:"refused,omitempty"`
	Since     time.Duration `json:"since,omitempty"`
	Limit     int           `json:"limit,omitempty"` // the newest so many; at most AuditLimitMax
}

// AuditLimitMax bounds the entries of one answer.
const AuditLimitMax = 1000

// AuditList has the entries of all nodes in reach, oldest first.
type AuditList struct {
	Items   []AuditEntry `json:"items"`
	Missing []string     `json:"missing,omitempty"` // the nodes that did not answer
}
