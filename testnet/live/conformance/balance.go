package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"holon/testnet/live/hosts"
)

// balancerAddress is on the loopback of the host that runs the suite, where nothing else is.
const balancerAddress = "127.0.0.1:6443"

const balancerConfig = `apiVersion: v1
kind: Config
current-context: all
contexts: [{name: all, context: {cluster: all}}]
clusters: [{name: all, cluster: {server: "http://` + balancerAddress + `"}}]
`

// spreadOver starts this program as a balancer on the client's host, and returns the suite's flags for it.
func spreadOver(ctx context.Context, owner *sync.WaitGroup, client *hosts.Host, cluster []*hosts.Host, at string) ([]string, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	line := []string{self, "-balance", filepath.Join(cluster[0].DataDir(), "kubeconfig")}
	for _, h := range cluster {
		line = append(line, net.JoinHostPort(h.Address().String(), "6443"))
	}
	owner.Go(func() {
		if err := client.Run(ctx, line...); ctx.Err() == nil {
			fmt.Fprintln(os.Stderr, "conformance: the balancer has ended:", err)
		}
	})
	return []string{"--kubeconfig", at + ".kubeconfig"}, os.WriteFile(at+".kubeconfig", []byte(balancerConfig), 0o600)
}

// balance sends each request to the next server. That is harsher than a real balancer, which keeps a connection with one.
func balance(kubeconfig string, servers []string) error {
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		return err
	}
	config.NextProtos = []string{"http/1.1"} // exec and port-forward upgrade their connections
	transport, err := rest.TransportFor(config)
	if err != nil {
		return err
	}
	var turn atomic.Uint64
	proxy := &httputil.ReverseProxy{Transport: transport, FlushInterval: -1, Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme, r.Out.URL.Host, r.Out.Host = "https", servers[turn.Add(1)%uint64(len(servers))], ""
	}}
	return (&http.Server{Addr: balancerAddress, Handler: proxy, ReadHeaderTimeout: time.Minute}).ListenAndServe()
}
