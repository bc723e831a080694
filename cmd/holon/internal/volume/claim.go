package volume

import (
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
)

// connectFor connects to a node for a verb whose argument is CLAIM or NAMESPACE/CLAIM, and returns the claim as the latter.
func connectFor(a *client.App, arg string) (c *client.Client, claim string, err error) {
	if c, err = a.Connect(); err != nil {
		return nil, "", err
	}
	namespace, name, ok := strings.Cut(arg, "/")
	if !ok {
		namespace, name = c.NamespaceOf(client.Resource{Namespaced: true}), arg
	}
	switch {
	case validation.IsDNS1123Label(namespace) == nil && validation.IsDNS1123Subdomain(name) == nil:
		return c, namespace + "/" + name, nil
	case strings.Contains(arg, "_"):
		return nil, "", term.Usagef("%q is not CLAIM or NAMESPACE/CLAIM; the volume that Docker calls shop_db_data is shop/db-data", arg)
	}
	return nil, "", term.Usagef("%q is not CLAIM or NAMESPACE/CLAIM", arg)
}
