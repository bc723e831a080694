package convert

import (
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state/valid"
)

// security says who the container is and what it may do.
func (s *service) security() {
	var context corev1.SecurityContext
	s.user(&context)
	if s.Privileged {
		context.Privileged = new(true)
	}
	if s.ReadOnly {
		context.ReadOnlyRootFilesystem = new(true)
	}
	if len(s.CapAdd)+len(s.CapDrop) > 0 {
		context.Capabilities = &corev1.Capabilities{Add: capabilities(s.CapAdd), Drop: capabilities(s.CapDrop)}
	}
	for _, option := range s.SecurityOpt {
		switch strings.Replace(option, "=", ":", 1) {
		case "no-new-privileges:false":
		case "no-new-privileges", "no-new-privileges:true":
			if s.Privileged {
				s.warn("security_opt", option, "%s is ignored: the container is privileged", option)
			} else {
				context.AllowPrivilegeEscalation = new(false)
			}
		case "seccomp:unconfined":
			context.SeccompProfile = &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeUnconfined}
		default:
			s.warn("security_opt", option, "%s is ignored: Podman's defaults apply", option)
		}
	}
	if context != (corev1.SecurityContext{}) {
		s.container.SecurityContext = &context
	}
}

// namespaces says what the pod shares with its node, and its containers with each other.
func (s *service) namespaces() {
	spec := &s.pod.Spec
	spec.HostPID, spec.HostIPC = s.sharesHost("pid", s.Pid), s.sharesHost("ipc", s.Ipc)
	if valid.Deref(s.Init) && !spec.HostPID {
		spec.ShareProcessNamespace = new(true) // the pod's pause process becomes PID 1
	}
}

func (s *service) user(context *corev1.SecurityContext) {
	user, group, _ := strings.Cut(s.User, ":")
	if uid, gid := id(user), id(group); (uid != nil || user == "") && (gid != nil || group == "") {
		context.RunAsUser, context.RunAsGroup = uid, gid
	} else {
		metav1.SetMetaDataAnnotation(&s.pod.ObjectMeta, s.ownAnnotation(valid.UserAnnotation), s.User)
		if old := s.c.Cluster.Outdated; len(s.pod.services) > 1 && len(old) > 0 {
			s.refuse("user", "", "in a shared pod, a user's name needs a newer holon on %s; update it, or write the number", strings.Join(old, ", "))
		}
	}
	var groups []int64
	for _, group := range s.GroupAdd {
		if gid := id(group); gid != nil {
			groups = append(groups, *gid)
		} else {
			s.warn("group_add", group, "%s is ignored: write the group's number", group)
		}
	}
	if groups != nil {
		groups = append(valid.Deref(s.pod.Spec.SecurityContext).SupplementalGroups, groups...)
		s.pod.Spec.SecurityContext = &corev1.PodSecurityContext{SupplementalGroups: groups}
		if len(s.pod.services) > 1 {
			s.warn("group_add", "", "applies to all of %s, which share a pod", strings.Join(s.pod.services, ", "))
		}
	}
}

// id is the number of a user or a group; nil if only the image knows it.
func id(name string) *int64 {
	if n, err := strconv.ParseInt(name, 10, 64); err == nil || name == "root" {
		return &n
	}
	return nil
}

func capabilities(names []string) (list []corev1.Capability) {
	for _, name := range names {
		list = append(list, corev1.Capability(strings.TrimPrefix(strings.ToUpper(name), "CAP_")))
	}
	return list
}

func (s *service) sharesHost(field, mode string) bool {
	if strings.Contains(mode, ":") {
		s.warn(field, "", "ignored: each service is a pod with its own namespaces")
	}
	return mode == "host"
}
