package valid

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// safeSysctls are those that a kubelet allows by default: a pod cannot hurt its neighbors with them.
var safeSysctls = []string{
	"kernel.shm_rmid_forced", "net.ipv4.ip_local_port_range", "net.ipv4.ip_local_reserved_ports", "net.ipv4.ip_unprivileged_port_start",
	"net.ipv4.ping_group_range", "net.ipv4.tcp_fin_timeout", "net.ipv4.tcp_keepalive_intvl", "net.ipv4.tcp_keepalive_probes",
	"net.ipv4.tcp_keepalive_time", "net.ipv4.tcp_rmem", "net.ipv4.tcp_syncookies", "net.ipv4.tcp_wmem",
}

// ipcSysctls belong to an IPC namespace, as does all of fs.mqueue.
var ipcSysctls = []string{
	"kernel.msgmax", "kernel.msgmnb", "kernel.msgmni", "kernel.sem", "kernel.shm_rmid_forced", "kernel.shmall", "kernel.shmmax", "kernel.shmmni",
}

const sysctlNameMax = 253

var sysctlName = regexp.MustCompile(`^([a-z0-9]([-_a-z0-9]*[a-z0-9])?[./])*[a-z0-9]([-_a-z0-9]*[a-z0-9])?$`)

// dotted is the usual spelling of a sysctl. As in sysctl.d(5), dots and slashes swap roles if a slash comes first.
func dotted(name string) string {
	if i := strings.IndexAny(name, "./"); i < 0 || name[i] == '.' {
		return name
	}
	return strings.NewReplacer(".", "/", "/", ".").Replace(name)
}

// CheckSysctl says why a pod cannot set a kernel parameter for itself.
func CheckSysctl(name string, pod *corev1.PodSpec) error {
	if len(name) > sysctlNameMax || !sysctlName.MatchString(name) {
		return errors.New("must be the name of a kernel parameter, such as net.ipv4.tcp_syncookies")
	}
	name = dotted(name)
	network, ipc := strings.HasPrefix(name, "net."), strings.HasPrefix(name, "fs.mqueue.") || slices.Contains(ipcSysctls, name)
	switch {
	case network && pod.HostNetwork:
		return errors.New("may not be specified when 'hostNetwork' is true")
	case ipc && pod.HostIPC:
		return errors.New("may not be specified when 'hostIPC' is true")
	case !network && !ipc:
		return errors.New("applies to the whole machine; set it there, in /etc/sysctl.d")
	}
	return nil
}

// validateSysctls refuses an unsafe one at once. Kubernetes accepts it, and then each kubelet rejects the pod.
func validateSysctls(pod *corev1.PodSpec, at *field.Path) (errs field.ErrorList) {
	seen, sysctls := map[string]bool{}, Deref(pod.SecurityContext).Sysctls
	malformed := slices.ContainsFunc(sysctls, func(s corev1.Sysctl) bool { return !sysctlName.MatchString(s.Name) })
	for i, s := range sysctls {
		at, name := at.Index(i).Child("name"), dotted(s.Name)
		switch err := CheckSysctl(s.Name, pod); {
		case malformed && sysctlName.MatchString(s.Name): // spelling comes first, as in Kubernetes
		case name == "":
			errs = append(errs, field.Required(at, ""))
		case err != nil:
			errs = append(errs, field.Invalid(at, s.Name, err.Error()))
		case seen[name]:
			errs = append(errs, field.Duplicate(at, s.Name))
		case !slices.Contains(safeSysctls, name):
			errs = append(errs, field.Forbidden(at, s.Name+" is not one of Kubernetes' safe sysctls; to set it anyway, use the pod annotation "+SysctlsAnnotation))
		}
		seen[name] = true
	}
	return errs
}
