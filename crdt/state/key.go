package state

import (
	"fmt"
	"strings"
)

// Names of objects that each namespace is given, without anybody storing them.
const (
	DefaultAccount = "default"          // the ServiceAccount of pods that name none
	RootCA         = "kube-root-ca.crt" // the ConfigMap with the CA of the API
	APIService     = "kubernetes"       // the Service by which pods find the API
	RootCAKey      = "ca.crt"           // under which it is there
)

// Key names a record: "<resource>/<namespace>/<name>", with an empty namespace
// for cluster-wide kinds. None of the three may contain a slash.
type Key string

// MakeKey joins the three parts of a key.
func MakeKey(resource, namespace, name string) Key {
	return Key(resource + "/" + namespace + "/" + name)
}

// Split returns the three parts of k.
func (k Key) Split() (resource, namespace, name string) {
	resource, rest, _ := strings.Cut(string(k), "/")
	namespace, name, _ = strings.Cut(rest, "/")
	return resource, namespace, name
}

// Resource is the first part of k.
func (k Key) Resource() string {
	resource, _, _ := strings.Cut(string(k), "/")
	return resource
}

// Within says whether k begins with another key, whose name is the beginning of a name.
func (k Key) Within(prefix Key) bool { return strings.HasPrefix(string(k), string(prefix)) }

// Internal says whether k is of holon's own bookkeeping, which no user wrote.
func (k Key) Internal() bool {
	return strings.HasSuffix(k.Resource(), ".holon.dev") && !builtin.Of(k).Shown()
}

// Lasting says that an object of this key is never deleted. So no account of dots proves that it
// was: a database that was rolled back in secret issues some again, and whoever knows
// them as others' would purge, with everybody's consent, a member (seed 9231 of the
// histories).
func Lasting(k Key) bool { return k.Resource() == Members }

// Validate reports what is wrong with a key that came from outside.
func (k Key) Validate() error {
	parts := strings.Split(string(k), "/")
	if len(parts) != 3 || parts[0] == "" || parts[2] == "" {
		return fmt.Errorf("key %q is not <resource>/<namespace>/<name>", string(k))
	}
	if len(k) > KeyBytesMax {
		return fmt.Errorf("key of %d bytes is longer than %d", len(k), KeyBytesMax)
	}
	return nil
}

// KeyBytesMax bounds a key: three names of at most 253 bytes (RFC 1123) and room
// for the group.
const KeyBytesMax = 1024

// OfMachines reports whether the objects of a resource describe this cluster's members, so that a
// snapshot does not count them as the users' and a new cluster does not get them.
func OfMachines(resource string) bool { return resource == Nodes || resource == IssuedCredentials }
