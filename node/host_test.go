package node

import (
	"context"
	"errors"
	"net"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"holon/node/core"
	"holon/runtime"
)

// mute is a runtime that does not describe itself.
type mute struct {
	runtime.Runtime
	why error
}

func (m mute) Info(context.Context) (runtime.Info, error) {
	return runtime.Info{}, &runtime.Error{Kind: runtime.Unavailable, Err: m.why}
}

// A node whose runtime is unavailable loses its pods to others. One that is only slow must not.
func TestASlowRuntimeIsNotUnavailable(t *testing.T) {
	for why, unavailable := range map[error]bool{runtime.ErrSlow: false, errors.New("no socket"): true} {
		n := &Node{cfg: Config{Runtime: mute{why: why}, HostSpare: func(...string) core.Spare { return core.Spare{} }}}
		if h := n.lookAtHost(t.Context()); (h.RuntimeError != "") != unavailable {
			t.Errorf("%v: the runtime's error is %q", why, h.RuntimeError)
		}
	}
}

// A rootless Podman may give a pod an address that the host cannot reach.
func TestSecludedPodsAreProbedThroughTheRuntime(t *testing.T) {
	dialled := errors.New("the runtime was asked")
	n := probing(patientRuntime{dial: func(context.Context, int) (net.Conn, error) { return nil, dialled }})
	n.host.current.Runtime.Secluded = true
	for name, h := range map[string]corev1.ProbeHandler{
		"HTTP": {HTTPGet: &corev1.HTTPGetAction{Port: intstr.FromInt32(9)}},
		"TCP":  {TCPSocket: &corev1.TCPSocketAction{Port: intstr.FromInt32(9)}},
		"gRPC": {GRPC: &corev1.GRPCAction{Port: 9}},
	} {
		p := core.Probe{Target: core.Target{IP: "127.0.0.1"}, Spec: &corev1.Probe{ProbeHandler: h, TimeoutSeconds: 60}}
		wantProbed(t, name, n.examine(t.Context(), p), false, dialled.Error())
	}
}
