package client

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strings"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"holon/cmd/holon/local"
)

func (a *App) kubeconfigClient() (*Client, error) {
	rules, err := a.loadingRules()
	if err != nil {
		return nil, err
	}
	overrides := &clientcmd.ConfigOverrides{CurrentContext: a.Context}
	loader := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules, overrides)
	raw, err := loader.RawConfig()
	if err != nil {
		return nil, fmt.Errorf("cannot read the kubeconfig: %w", err)
	}
	name := raw.CurrentContext
	if a.Context != "" {
		name = a.Context
	}
	if err := a.checkContext(raw, name, rules); err != nil {
		return nil, err
	}
	c, err := a.clientOf(loader, name, rules)
	if err != nil {
		return nil, err
	}
	if others := otherMembers(&raw, name); a.Context == "" && len(others) > 0 {
		c.members = &members{others: others, note: a.Warn, open: func(other string) (*Client, error) {
			// Only the server changes. The other context's user may have more rights than the one that was chosen.
			server := &clientcmd.ConfigOverrides{Context: clientcmdapi.Context{Cluster: raw.Contexts[other].Cluster}}
			return a.clientOf(clientcmd.NewNonInteractiveClientConfig(*raw.DeepCopy(), name, server, rules), other, rules)
		}}
	}
	return c, nil
}

func (a *App) clientOf(loader clientcmd.ClientConfig, name string, rules *clientcmd.ClientConfigLoadingRules) (*Client, error) {
	config, err := loader.ClientConfig()
	if err != nil {
		return nil, fmt.Errorf("the kubeconfig %s cannot be used: %w", rules.GetDefaultFilename(), err)
	}
	config.UserAgent = "holon/" + a.Version
	config.QPS = -1
	namespace, _, err := loader.Namespace()
	if err != nil {
		return nil, err
	}
	httpClient, err := rest.HTTPClientFor(config)
	if err != nil {
		return nil, fmt.Errorf("the kubeconfig %s cannot be used: %w", rules.GetDefaultFilename(), err)
	}
	base, _, err := rest.DefaultServerUrlFor(config)
	if err != nil {
		return nil, fmt.Errorf("context %q has an invalid server address %q: %w", name, config.Host, err)
	}
	return &Client{
		http:      httpClient,
		base:      base,
		config:    config,
		Server:    fmt.Sprintf("%s (context %q)", base.Host, name),
		Context:   name,
		Namespace: namespace,
		warn:      a.Warn,
	}, nil
}

// loadingRules are kubectl's. Only where kubectl would find no such context,
// the last testnet's kubeconfig is searched as well, so that
// `holon --context n3` works right after `holon testnet up`.
func (a *App) loadingRules() (*clientcmd.ClientConfigLoadingRules, error) {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.WarnIfAllMissing = false
	if a.Kubeconfig != "" {
		if _, err := os.Stat(a.Kubeconfig); err != nil {
			return nil, fmt.Errorf("cannot read the kubeconfig: %w", err)
		}
		rules.ExplicitPath = a.Kubeconfig
		return rules, nil
	}
	if a.Context == "" || os.Getenv(clientcmd.RecommendedConfigPathEnvVar) != "" {
		return rules, nil
	}
	if config, err := rules.Load(); err == nil && config.Contexts[a.Context] != nil {
		return rules, nil
	}
	if dir, err := a.LastTestnet(); err == nil {
		rules.ExplicitPath = filepath.Join(dir, local.KubeconfigName)
	}
	return rules, nil
}

func (a *App) checkContext(raw clientcmdapi.Config, name string, rules *clientcmd.ClientConfigLoadingRules) error {
	file := rules.GetDefaultFilename()
	if clientcmdapi.IsConfigEmpty(&raw) {
		return fmt.Errorf("the kubeconfig %s is missing or empty; %s", file, a.startHint())
	}
	var known []string
	for k := range raw.Contexts {
		known = append(known, k)
	}
	sort.Strings(known)
	switch {
	case name == "" && len(known) > 0:
		return fmt.Errorf("the kubeconfig %s has no current context; choose one with --context: %s", file, strings.Join(known, ", "))
	case raw.Contexts[name] == nil:
		return fmt.Errorf("context %q does not exist in %s; it has: %s", name, file, strings.Join(known, ", "))
	}
	return nil
}

// SameClusterContexts is this app, and one for each other context of the
// kubeconfig that trusts the same CA: a kubeconfig may hold several clusters.
func (a *App) SameClusterContexts() []*App {
	all := []*App{a}
	if c, err := a.Connect(); err == nil && c.socket != "" {
		return all // the kubeconfig that was not looked at may be of anything
	}
	rules, err := a.loadingRules()
	if err != nil {
		return all
	}
	raw, err := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules, &clientcmd.ConfigOverrides{}).RawConfig()
	if err != nil {
		return all
	}
	ca := func(name string) string {
		if c := raw.Contexts[name]; c != nil && raw.Clusters[c.Cluster] != nil {
			return string(raw.Clusters[c.Cluster].CertificateAuthorityData)
		}
		return ""
	}
	first := cmp.Or(a.Context, raw.CurrentContext)
	for _, name := range slices.Sorted(maps.Keys(raw.Contexts)) {
		if name != first && ca(first) != "" && ca(name) == ca(first) {
			other := *a
			other.Context = name
			all = append(all, &other)
		}
	}
	return all
}
