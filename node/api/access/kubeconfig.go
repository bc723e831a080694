package access

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	clientcmd "k8s.io/client-go/tools/clientcmd/api/v1"
	"sigs.k8s.io/yaml"
)

// Endpoint is one node as a client reaches it.
type Endpoint struct {
	Name string // of the context, the node's name
	URL  string // https://address:port
}

// Kubeconfig writes a kubeconfig (YAML, to be kept with mode 0600) with one
// context per endpoint, all for the one credential; current names the context that is used
// by default.
func Kubeconfig(c Credential, endpoints []Endpoint, current string) ([]byte, error) {
	if len(endpoints) == 0 {
		return nil, errors.New("kubeconfig: no endpoint")
	}
	config := clientcmd.Config{
		Kind: "Config", APIVersion: "v1", CurrentContext: current,
		AuthInfos: []clientcmd.NamedAuthInfo{{
			Name:     c.User,
			AuthInfo: clientcmd.AuthInfo{ClientCertificateData: c.Cert, ClientKeyData: c.Key, Token: c.Token},
		}},
	}
	found := false
	for _, e := range endpoints {
		found = found || e.Name == current
		config.Clusters = append(config.Clusters, clientcmd.NamedCluster{
			Name: e.Name, Cluster: clientcmd.Cluster{Server: e.URL, CertificateAuthorityData: c.CA},
		})
		config.Contexts = append(config.Contexts, clientcmd.NamedContext{
			Name: e.Name, Context: clientcmd.Context{Cluster: e.Name, AuthInfo: c.User, Namespace: "default"},
		})
	}
	if !found {
		return nil, fmt.Errorf("kubeconfig: the current context %q is none of the endpoints", current)
	}
	return yaml.Marshal(config)
}

// AnyNode is the context that leads to a floating address. No node can have this name, because it has a dot.
const AnyNode = "any.node"

// EndpointsIn reads back what Kubeconfig wrote. It finds nothing in a file that is damaged or has another CA.
func EndpointsIn(kubeconfig, ca []byte) (endpoints []Endpoint) {
	var config clientcmd.Config
	if yaml.Unmarshal(kubeconfig, &config) != nil {
		return nil
	}
	for _, c := range config.Clusters {
		if bytes.Equal(c.Cluster.CertificateAuthorityData, ca) {
			endpoints = append(endpoints, Endpoint{Name: c.Name, URL: c.Cluster.Server})
		}
	}
	return endpoints
}

// Advertised is the context that leads to a node from other sites.
func Advertised(node string) string { return node + ".advertised" }

// ForElsewhere picks the current context of a kubeconfig that leaves its node, because kubectl only ever tries that one:
// AnyNode, or else the address that the node advertises.
func ForElsewhere(kubeconfig []byte) ([]byte, error) {
	var config clientcmd.Config
	if yaml.Unmarshal(kubeconfig, &config) == nil {
		for _, name := range []string{AnyNode, Advertised(config.CurrentContext)} {
			if slices.ContainsFunc(config.Contexts, func(c clientcmd.NamedContext) bool { return c.Name == name }) {
				config.CurrentContext = name
				return yaml.Marshal(config)
			}
		}
	}
	return kubeconfig, nil
}
