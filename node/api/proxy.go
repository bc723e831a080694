package api

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"sync"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/apimachinery/pkg/util/proxy"

	"holon/crdt/state"
	"holon/node/api/access"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
)

// proxySub is the subresource that stands for a program's own pages.
const proxySub = "proxy"

// proxyTo carries a request to a port of a pod, or of one behind a Service, wherever that runs:
//
//	[SCHEME:]NAME[:PORT]/proxy/PATH
//
// It goes the way of a forwarded port, so it needs that right on the pod as well.
func (h *streamHandlers) proxyTo(w http.ResponseWriter, r *http.Request, t *target) error {
	scheme, name, port, ok := utilnet.SplitSchemeNamePort(t.name)
	if !ok {
		return apierrors.NewBadRequest(fmt.Sprintf("invalid request %q: use NAME, NAME:PORT or https:NAME:PORT", t.name))
	}
	pod := *t
	pod.name = name
	find := h.portOfPod
	if t.kind.Key() == state.Services {
		find = h.portBehind
	}
	number, err := find(r.Context(), &pod, port)
	if err != nil {
		return err
	}
	var open sync.WaitGroup
	defer open.Wait()
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	transport := &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			return h.dialPod(ctx, &open, &pod, number, access.ActorOf(ctx)), nil
		},
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, //nolint:gosec // no name is known that a pod's certificate could be for; the way there is encrypted
	}
	at := &url.URL{Scheme: cmp.Or(scheme, "http"), Host: net.JoinHostPort(pod.name, strconv.Itoa(number)), Path: t.path}
	r = r.WithContext(ctx)
	r.Header.Del("Authorization") // it is for this API
	failed := proxy.NewErrorResponder(answerProxied{w, r})
	proxy.NewUpgradeAwareHandler(at, transport, true, false, failed).ServeHTTP(w, r)
	return nil
}

// answerProxied says why a program did not answer.
type answerProxied struct {
	w http.ResponseWriter
	r *http.Request
}

func (a answerProxied) Error(err error) {
	if !apierrors.IsServiceUnavailable(err) { // the library says this itself, except of an upgrade
		err = apierrors.NewServiceUnavailable("error trying to reach service: " + err.Error())
	}
	writeError(a.w, a.r, err)
}

// portOfPod finds the port that is meant: by its number or name, or the first one.
func (h *streamHandlers) portOfPod(ctx context.Context, t *target, port string) (int, error) {
	pod, err := h.awaitPod(ctx, t, canConnect)
	if err != nil {
		return 0, err
	}
	if number, err := strconv.Atoi(port); err == nil {
		return number, nil
	}
	for i := range pod.Spec.Containers {
		for _, p := range pod.Spec.Containers[i].Ports {
			if port == "" || p.Name == port {
				return int(p.ContainerPort), nil
			}
		}
	}
	if port == "" {
		return 80, nil // as in Kubernetes
	}
	return 0, apierrors.NewBadRequest(fmt.Sprintf("pod %s has no port %q: use POD:PORT with a number", t.name, port))
}

// portBehind finds a ready pod behind a Service, whose name t has afterwards, and its port.
func (h *streamHandlers) portBehind(_ context.Context, t *target, port string) (int, error) {
	o, err := t.find(h.cache)
	if err != nil {
		return 0, err
	}
	var service corev1.Service
	if err := kinds.IntoGo(o.Value(), &service); err != nil {
		return 0, apierrors.NewInternalError(err)
	}
	name, known := "", false
	for _, p := range service.Spec.Ports {
		if p.Name == port || strconv.Itoa(int(p.Port)) == port || port == "" && len(service.Spec.Ports) == 1 {
			name, known = p.Name, true
			break
		}
	}
	if !known {
		return 0, apierrors.NewBadRequest(fmt.Sprintf("service %s has no port %q: use SERVICE:PORT", t.name, port))
	}
	type end struct {
		pod  string
		port int32
	}
	var ready []end
	outside := false
	slices, _ := h.cache.List(state.EndpointSlices, t.namespace)
	for _, o := range slices {
		var slice discoveryv1.EndpointSlice
		if err := kinds.IntoGo(o.Value(), &slice); err != nil {
			return 0, apierrors.NewInternalError(err)
		}
		if slice.Labels[discoveryv1.LabelServiceName] != t.name || kinds.ServiceOf(o) == "" && len(adviseSlice(h.cache, &slice)) > 0 {
			continue // the Service does not use it, either
		}
		for _, p := range slice.Ports {
			if p.Name == nil || *p.Name != name || p.Port == nil {
				continue
			}
			for _, e := range slice.Endpoints {
				if e.TargetRef == nil || e.TargetRef.Kind != "Pod" {
					outside = true
				} else if e.Conditions.Ready == nil || *e.Conditions.Ready {
					ready = append(ready, end{e.TargetRef.Name, *p.Port})
				}
			}
		}
	}
	if len(ready) == 0 && outside {
		return 0, apierrors.NewServiceUnavailable(fmt.Sprintf("service %q leads to addresses that are no pods; the API only connects to pods", t.name))
	}
	if len(ready) == 0 {
		return 0, apierrors.NewServiceUnavailable(fmt.Sprintf("no endpoints available for service %q", t.name))
	}
	chosen := ready[rand.IntN(len(ready))]
	t.kind, t.name = kinds.Builtin().Named(state.Pods), chosen.pod
	return int(chosen.port), nil
}

// dialPod is a connection to a port of a pod. Until it has ended, open counts it.
func (h *streamHandlers) dialPod(ctx context.Context, open *sync.WaitGroup, t *target, port int, who access.Actor) net.Conn {
	client, server := net.Pipe()
	c := &podConn{Conn: client, ended: make(chan struct{})}
	open.Go(func() {
		defer server.Close()
		c.err = h.backend.PortForward(ctx, t.namespace, t.name, port, holonv1.Stream{Stdin: server, Stdout: server, Actor: who})
		close(c.ended)
	})
	context.AfterFunc(ctx, func() { _ = client.Close() })
	return c
}

// podConn says at its end why there was nothing.
type podConn struct {
	net.Conn
	ended chan struct{}
	err   error // once ended is closed
}

func (c *podConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	return n, c.cause(err)
}

func (c *podConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	return n, c.cause(err)
}

// cause replaces the pipe's error. An HTTP client reads and writes at once, and reports whichever fails first.
func (c *podConn) cause(err error) error {
	if err == nil {
		return nil
	}
	select {
	case <-c.ended:
		return cmp.Or(c.err, err)
	default:
		return err
	}
}
