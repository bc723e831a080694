package convert

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state/valid"
)

// tuning is what earlier versions ignored and older nodes do not know: sysctls, ulimits and the modes of tmpfs.
// It maps an annotation to its entries.
type tuning map[string]map[string]string

func (s *service) tune(annotation, name, value string) {
	if s.pod.tuning[annotation] == nil {
		s.pod.tuning[annotation] = map[string]string{}
	}
	s.pod.tuning[annotation][name] = value
}

func (s *service) limits() {
	for _, name := range sortedKeys(s.Sysctls) {
		if err := valid.CheckSysctl(name, &s.pod.Spec); err != nil {
			s.warn("sysctls", name, "%s is ignored: it %v", name, err)
		} else {
			s.tune(valid.SysctlsAnnotation, name, s.Sysctls[name])
		}
	}
	for name, written := range s.Ulimits {
		limit := valid.Deref(written)
		s.tune(s.ownAnnotation(valid.UlimitsAnnotation), name, fmt.Sprintf("%d:%d", cmp.Or(limit.Single, limit.Soft), cmp.Or(limit.Single, limit.Hard)))
	}
}

// applyTuning annotates the pod, or remembers what has been put off.
func (s *service) applyTuning(now bool) {
	if len(s.pod.tuning) == 0 {
		return
	}
	var fields []string
	for annotation, entries := range s.pod.tuning {
		field, _, _ := strings.Cut(strings.TrimPrefix(annotation, "holon.dev/"), ".")
		fields = append(fields, strings.Replace(field, "tmpfs", "modes of tmpfs", 1))
		var pairs []string
		for _, name := range sortedKeys(entries) {
			pairs = append(pairs, name+"="+entries[name])
		}
		if now {
			metav1.SetMetaDataAnnotation(&s.pod.ObjectMeta, annotation, strings.Join(pairs, ","))
		}
	}
	if now {
		return
	}
	slices.Sort(fields)
	when := "its container is replaced, as by 'holon compose up --force-recreate " + s.Name + "'"
	if old := s.c.Cluster.Outdated; len(old) > 0 {
		when = "holon is updated on " + strings.Join(old, ", ") + " and " + when
	}
	s.warn("", "", "its %s do not apply until %s", strings.Join(slices.Compact(fields), " and "), when)
	s.pod.memory.Untuned = digest(s.pod.tuning)
}
