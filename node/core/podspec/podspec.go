// Package podspec says what a runtime is to make of a pod: a template and where other
// objects are looked up go in, a runtime.Spec comes out. It changes nothing and remembers
// nothing.
//
// The values of Secrets stay sealed, and tokens are only named: a SealedUse says what the
// Spec lacks until the shell adds it, right before the runtime gets it. So no plaintext
// waits in a queue.
package podspec

import (
	"cmp"
	"fmt"
	"path"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/crdt/state/valid"
	"holon/node/network"
	"holon/runtime"
)

// Pod is what is known of a pod that is to be made, or of one that is there.
type Pod struct {
	Workload  *state.Workload
	Template  *corev1.PodTemplateSpec
	Slot      state.SlotID
	Run       state.RunID
	Name, UID string // of the object that shows it
	Created   string // RFC 3339, display only
	Begun     []bool // which of state.Containers are to have begun by now
	Node      Node
	Sources
	// Lasting lists the Services of a namespace that have lasting addresses, as the pod reaches them. It may be nil.
	Lasting func(namespace string) []network.Service
}

// Node is the one that it is made on.
type Node struct {
	Name        string
	HostIP      string
	Allocatable state.Resources
	DNS         string       // the address that answers for names of the cluster; empty: none does
	Resolver    *runtime.DNS // what the host's resolv.conf says; nil: nothing
	Network     runtime.Network
	RootCA      string // what the ConfigMap shows that each namespace is given; empty: there is none
}

// Sources tell what a pod refers to.
type Sources interface {
	// Record is one of those that are stored; nil: there is none.
	Record(key state.Key) *crdt.Record
	// Volume names the volume here that has the data of a claim.
	Volume(use *state.ClaimUse) (string, error)
	// Marks are the labels and annotations that the pod's object shows.
	Marks() (labels, annotations map[string]any)
	// Services are those of a namespace that have addresses, as the pod reaches them.
	Services(namespace string) []network.Service
	// API is the one that leads to the API, as the pod reaches it.
	API() network.Service
	// Timed reports whether the time is known by which a token ends.
	Timed() bool
}

// Spec is the order for a pod: ConfigMaps resolved, every variable known except the pod's
// address, which only the runtime knows, and what is sealed. It fails while a ConfigMap or
// Secret that is not optional is missing.
func (p *Pod) Spec() (*runtime.Spec, []SealedUse, error) {
	spec := p.outline()
	sealed, err := p.volumes(spec, p.volumesOf())
	if err != nil {
		return nil, nil, err
	}
	if spec.Handler, err = p.handler(); err != nil {
		return nil, nil, err
	}
	adopted := p.adopted()
	spec.DockerDefaults = adopted.Has(defaults.ContainerDefaults)
	spec.LinkedFiles = adopted.Has(defaults.LinkedFiles) && p.Template.Labels[defaults.ProjectLabel] == "" // Docker has plain files
	readOnly := map[string]bool{}
	for i := range spec.Volumes {
		readOnly[spec.Volumes[i].Name] = spec.Volumes[i].ReadOnly
	}
	index, all := p.jobIndex(), state.Containers(&p.Template.Spec)
	for i := range all {
		container := p.fixedPart(i, &all[i])
		container.Security = securityOf(p.Template.Spec.SecurityContext, all[i].SecurityContext)
		container.OOMScoreAdj = p.oomScore(&all[i])
		p.annotate(&container, spec.Volumes)
		if container.Waits = !p.Begun[i]; !container.Waits {
			container.Env = p.links()
			uses, err := p.variables(&all[i], &container)
			if err != nil {
				return nil, nil, fmt.Errorf("container %s: %w", all[i].Name, err)
			}
			for _, use := range uses {
				use.Container = i
				sealed = append(sealed, use)
			}
			container.Env = append(container.Env, index...)
			if err := p.expandSubPaths(&all[i], &container); err != nil {
				return nil, nil, fmt.Errorf("container %s: %w", all[i].Name, err)
			}
		}
		for j := range container.Mounts {
			m := &container.Mounts[j]
			m.ReadOnly = m.ReadOnly || readOnly[m.Volume]
		}
		spec.Containers = append(spec.Containers, container)
	}
	return spec, sealed, nil
}

// Files is the order that the files of a pod that runs become what its objects say now; nil
// if it has none. A volume of which one is gone is not in it, and err says what is the
// matter with the first of them.
func (p *Pod) Files() (spec *runtime.Spec, sealed []SealedUse, err error) {
	spec = p.outline()
	sealed, err = p.volumes(spec, p.volumesOf())
	if !hasFiles(spec.Volumes) {
		return nil, nil, err
	}
	for i, from := range state.Containers(&p.Template.Spec) { // for what they have mounted inside the volumes
		spec.Containers = append(spec.Containers, p.fixedPart(i, &from))
		_ = p.expandSubPaths(&from, &spec.Containers[i]) // or the container has not started, and Spec says why
	}
	return spec, sealed, err
}

// Sizes is the order that the containers of a pod get the limits of its template.
func (p *Pod) Sizes() *runtime.Spec {
	spec := p.outline()
	for i, from := range state.Containers(&p.Template.Spec) {
		spec.Containers = append(spec.Containers, p.fixedPart(i, &from))
	}
	return spec
}

// handler is that of the pod's RuntimeClass; empty if it names none.
func (p *Pod) handler() (string, error) {
	name := valid.Deref(p.Template.Spec.RuntimeClassName)
	if name == "" {
		return "", nil
	}
	class, _, err := state.DecodeObject(p.Record(state.MakeKey(state.RuntimeClasses, "", name)))
	handler, _ := class.Value["handler"].(string)
	if handler == "" {
		return "", missing(err, nil, "runtimeclass %q not found", name)
	}
	return handler, nil
}

// hostNameMax is what the kernel takes for a host's name, less the zero.
const hostNameMax = 63

// hostName is a pod's name as that of its host, cut as kubelet does.
func hostName(pod string) string {
	if len(pod) <= hostNameMax {
		return pod
	}
	return strings.TrimRight(pod[:hostNameMax], "-.")
}

// outline is what a pod is made from that depends on no other object, but for its containers.
func (p *Pod) outline() *runtime.Spec {
	t := p.Template
	spec := &runtime.Spec{
		ID: runtime.RunID(p.Run), Namespace: p.Workload.Namespace, Name: p.Name, UID: p.UID, Slot: p.Slot.String(), CreatedAt: p.Created,
		HostIP: p.Node.HostIP, Labels: t.Labels,
	}
	requests := state.Requests(&t.Spec)
	spec.Requests = runtime.Requests{CPU: requests.CPU, Memory: requests.Memory}
	spec.Hostname = hostName(cmp.Or(t.Spec.Hostname, p.Workload.Hostname(t, p.Slot.Index), spec.Name))
	spec.Hostname = cmp.Or(t.Annotations[valid.HostnameAnnotation], spec.Hostname)
	p.surround(spec, &t.Spec)
	if s := t.Spec.SecurityContext; s != nil {
		spec.FSGroup = s.FSGroup
		spec.FSGroupOnRootMismatch = valid.Deref(s.FSGroupChangePolicy) == corev1.FSGroupChangeOnRootMismatch
	}
	if sysctls := p.extras().Sysctls(&t.Spec); len(sysctls) > 0 {
		spec.Sysctls = sysctls
	}
	return spec
}

// fixedPart is what the container at a place is made from that depends on no other object.
func (p *Pod) fixedPart(at int, from *corev1.Container) runtime.Container {
	out := runtime.Container{
		Name: from.Name, Image: from.Image, PullPolicy: string(from.ImagePullPolicy),
		Command: from.Command, Args: from.Args, WorkingDir: from.WorkingDir,
		CPULimit:   from.Resources.Limits.Cpu().MilliValue(),
		CPURequest: requestsOf(from).CPU,
		MemLimit:   from.Resources.Limits.Memory().Value(),
		Stdin:      from.Stdin, TTY: from.TTY,
		Message: runtime.Message{Path: from.TerminationMessagePath, FromLog: from.TerminationMessagePolicy == corev1.TerminationMessageFallbackToLogsOnError},
	}
	inits := p.Template.Spec.InitContainers
	if debugger := at - len(inits) - len(p.Template.Spec.Containers); debugger >= 0 {
		out.Target = p.Template.Spec.EphemeralContainers[debugger].TargetContainerName
	}
	for _, port := range from.Ports {
		if at < len(inits) && !state.Sidecar(&inits[at]) {
			break // see state.HostPorts
		}
		protocol := string(port.Protocol)
		if protocol == "" {
			protocol = "TCP"
		}
		out.Ports = append(out.Ports, runtime.Port{
			Name: port.Name, ContainerPort: int(port.ContainerPort), HostPort: int(port.HostPort), HostIP: port.HostIP, Protocol: protocol,
		})
	}
	for _, m := range from.VolumeMounts {
		if !path.IsAbs(m.MountPath) {
			m.MountPath = "/" + m.MountPath // as the kubelet does
		}
		out.Mounts = append(out.Mounts, runtime.Mount{Volume: m.Name, Path: m.MountPath, SubPath: m.SubPath, ReadOnly: m.ReadOnly})
	}
	return out
}
