//go:build remote

package podman

import (
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/containers/podman/v5/libpod/define"
	"github.com/containers/podman/v5/pkg/specgen"
	"github.com/opencontainers/runtime-spec/specs-go"
	"go.podman.io/common/libnetwork/types"
	"go.podman.io/image/v5/manifest"
	"holon/runtime"
)

const (
	cpuPeriod   = 100_000 // microseconds, the kernel's default
	minCPUQuota = 1_000   // microseconds, the least the kernel takes
	minShares   = 2
	maxShares   = 1 << 18
)

// checkSpec finds what can never run.
func checkSpec(spec runtime.Spec) error {
	if spec.ID == "" || strings.ContainsFunc(string(spec.ID), func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < '0' || r > '9')
	}) {
		return fmt.Errorf("run ID %q must consist of a-z and 0-9", spec.ID)
	}
	if len(spec.Containers) == 0 {
		return fmt.Errorf("pod %s has no containers", spec.Name)
	}
	for _, c := range spec.Containers {
		if c.Image == "" {
			return fmt.Errorf("container %q has no image", c.Name)
		}
		for _, p := range c.Ports {
			if p.HostIP != "" && net.ParseIP(p.HostIP) == nil {
				return fmt.Errorf("hostIP %q of container %q is not an address", p.HostIP, c.Name)
			}
			if p.ContainerPort < 1 || p.ContainerPort > math.MaxUint16 || p.HostPort < 0 || p.HostPort > math.MaxUint16 {
				return fmt.Errorf("port %d:%d of container %q is out of range", p.HostPort, p.ContainerPort, c.Name)
			}
		}
	}
	if err := checkGuard(spec); err != nil {
		return err
	}
	return checkMounts(spec)
}

// podSpec describes the Podman pod: labels, host name and published ports.
func (c Config) podSpec(spec runtime.Spec) specgen.PodSpecGenerator {
	var p specgen.PodSpecGenerator
	p.Name = podName(spec.ID)
	p.Hostname = spec.HostName()
	p.Labels = c.podLabels(spec)
	if spec.HostNetwork {
		p.NetNS = hostsOwn
	} else {
		p.PortMappings = c.portMappings(spec)
	}
	if subnet := spec.Network.Subnet; subnet.IsValid() {
		p.NetNS, p.Networks = specgen.Namespace{NSMode: specgen.Bridge}, map[string]types.PerNetworkOptions{networkName: {}}
		p.Labels[labelSubnet] = subnet.String()
	}
	for _, h := range spec.Hosts { // for a Podman that cannot show our file, see showOwn
		for _, name := range h.Names {
			p.HostAdd = append(p.HostAdd, name+":"+h.IP)
		}
	}
	if spec.ShareIDs {
		p.SharedNamespaces = []string{"ipc", "net", "uts", "pid"}
	}
	if dns := spec.DNS; dns != nil {
		p.DNSServer, p.DNSSearch, p.DNSOption = nameServers(dns), dns.Searches, dns.Options
	}
	return p
}

func nameServers(dns *runtime.DNS) (addresses []net.IP) {
	for _, s := range dns.Servers {
		addresses = append(addresses, net.ParseIP(s))
	}
	return addresses
}

// hostsOwn is a namespace of the host in place of one for the pod.
var hostsOwn = specgen.Namespace{NSMode: specgen.Host}

func (c Config) portMappings(spec runtime.Spec) []types.PortMapping {
	var out []types.PortMapping
	for _, container := range spec.Containers {
		for _, p := range container.Ports {
			if p.HostPort == 0 {
				continue
			}
			m := types.PortMapping{
				HostIP:        p.HostIP,
				HostPort:      uint16(p.HostPort),
				ContainerPort: uint16(p.ContainerPort),
				Protocol:      strings.ToLower(p.Protocol),
			}
			if m.HostIP == "" {
				m.HostIP = c.HostIP
			}
			if m.Protocol == "" {
				m.Protocol = "tcp"
			}
			if !slices.Contains(out, m) {
				out = append(out, m)
			}
		}
	}
	return out
}

// containerSpec describes one attempt of a container in an existing pod.
func (c Config) containerSpec(spec runtime.Spec, index, attempt int, pod, podIP string) (*specgen.SpecGenerator, error) {
	container := spec.Containers[index]
	command, args, env := container.Resolve(podIP)
	s := specgen.NewSpecGenerator(container.Image, false)
	s.Name = containerName(spec.ID, container.Name, attempt)
	s.Pod = pod
	s.Labels = c.containerLabels(spec, container.Name, attempt)
	s.Labels[labelIndex] = strconv.Itoa(index)
	s.Entrypoint, s.Command = command, args
	s.WorkDir = container.WorkingDir
	s.CreateWorkingDir = ptr(true)                                                              // as Kubernetes' runtimes do
	s.HealthConfig = &manifest.Schema2HealthConfig{Test: []string{define.HealthConfigTestNone}} // the image's; probes are the pod's
	s.HTTPProxy = ptr(false)                                                                    // the node's proxy settings are not the pod's
	s.Systemd, s.OCIRuntime = "false", spec.Handler
	s.Stdin, s.Terminal = &container.Stdin, &container.TTY
	s.RestartPolicy = "no" // restarting is the caller's decision
	s.Env = make(map[string]string, len(env))
	for _, e := range env {
		name, value, _ := strings.Cut(e, "=")
		s.Env[name] = value
	}
	if dns := spec.DNS; dns != nil && spec.HostNetwork { // it does not join the pod's network, so it does not get its resolver
		s.DNSServers, s.DNSSearch, s.DNSOptions = nameServers(dns), dns.Searches, dns.Options
	}
	if spec.HostPID {
		s.PidNS = hostsOwn
	}
	if spec.HostIPC {
		s.IpcNS = hostsOwn
	}
	s.LogConfiguration = &specgen.LogConfig{Driver: "k8s-file", Size: c.LogBytesMax}
	for _, m := range container.Mounts {
		source, err := c.mountSource(&spec, m)
		if err == nil {
			err = c.makePlace(&spec, &container, m, source)
		}
		if err != nil {
			return nil, err
		}
		access := "rw"
		if m.ReadOnly {
			access = "ro"
		}
		var own []string
		if hostPathOf(&spec, m.Volume) == "" {
			own = append(own, relabel)
		}
		s.Mounts = append(s.Mounts, bind(source, m.Path, access, own...))
	}
	if container.Message.FromLog {
		s.Labels[labelFromLog] = "true"
	}
	return s, nil
}

// relabel has Podman give a file or directory the label that containers may read by, where
// SELinux is on. That is for holon's own: what is the host's stays as it is.
const relabel = "z"

func bind(source, path, access string, more ...string) specs.Mount {
	return specs.Mount{
		Type: "bind", Source: source, Destination: path, Options: append([]string{"rbind", "rprivate", access}, more...),
	}
}

// resources translates millicores and bytes into the kernel's terms as kubelet
// does, or is nil when there is nothing to limit.
func resources(spec *runtime.Spec, c *runtime.Container) *specs.LinuxResources {
	var r specs.LinuxResources
	if c.CPULimit > 0 || c.CPURequest > 0 || spec.Requests.CPU > 0 { // or one without a request would outweigh those with one
		r.CPU = cpuWeight(c.CPURequest)
	}
	if c.CPULimit > 0 {
		r.CPU.Period = ptr(uint64(cpuPeriod))
		r.CPU.Quota = ptr(max(c.CPULimit*cpuPeriod/1000, minCPUQuota))
	}
	if c.MemLimit > 0 {
		r.Memory = memoryLimit(c.MemLimit)
	}
	if r.CPU == nil && r.Memory == nil {
		return nil
	}
	return &r
}

func cpuWeight(millicores int64) *specs.LinuxCPU {
	return &specs.LinuxCPU{Shares: ptr(uint64(min(max(min(millicores, maxShares)*1024/1000, minShares), maxShares)))}
}

// memoryLimit allows no swap besides: Podman would allow as much again. Swap is counted with
// the memory here, and Podman drops it where the kernel does not account for it.
func memoryLimit(bytes int64) *specs.LinuxMemory {
	return &specs.LinuxMemory{Limit: &bytes, Swap: &bytes}
}

func ptr[T any](v T) *T { return &v }
