package valid

import (
	"maps"
	"math"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestSysctls(t *testing.T) {
	for _, c := range []struct {
		names        []string
		network, ipc bool
		want         string
	}{
		{[]string{"net.ipv4.ip_local_port_range", "net/ipv4/tcp_keepalive_time", "kernel.shm_rmid_forced"}, false, false, ""},
		{[]string{"kernel.shm_rmid_forced"}, true, false, ""},
		{[]string{"net.ipv4.tcp_syncookies"}, true, false, "'hostNetwork' is true"},
		{[]string{"kernel.shm_rmid_forced"}, false, true, "'hostIPC' is true"},
		{[]string{"net.core.somaxconn"}, false, false, "use the pod annotation holon.dev/sysctls"},
		{[]string{"vm.max_map_count"}, false, false, "the whole machine"},
		{[]string{"net/../vm/swappiness"}, false, false, "must be the name"},
		{[]string{""}, false, false, "sysctls[0].name: Required"},
		{[]string{"net.ipv4.tcp_rmem", "net/ipv4/tcp_rmem"}, false, false, "sysctls[1].name: Duplicate"},
	} {
		p := podWith(corev1.VolumeSource{}, nil)
		p.Spec.HostNetwork, p.Spec.HostIPC, p.Spec.SecurityContext = c.network, c.ipc, &corev1.PodSecurityContext{}
		for _, name := range c.names {
			p.Spec.SecurityContext.Sysctls = append(p.Spec.SecurityContext.Sysctls, corev1.Sysctl{Name: name, Value: "1"})
		}
		says(t, c.names[0], p, c.want)
	}
}

func TestExtrasAreChecked(t *testing.T) {
	p := podWith(corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{Medium: corev1.StorageMediumMemory}}, nil)
	volume, container := p.Spec.Volumes[0].Name, p.Spec.Containers[0].Name
	for _, c := range []struct{ name, text, want string }{
		{SysctlsAnnotation, "net.core.somaxconn=1024, kernel.sem=250 32000 100 128,fs.mqueue.msg_max=20", ""},
		{SysctlsAnnotation, "vm.overcommit_memory=1", "the whole machine"},
		{SysctlsAnnotation, "net.core.somaxconn", "NAME=VALUE"},
		{SysctlsAnnotation, "net.core.somaxconn=1,net.core.somaxconn=2", "each name once"},
		{UlimitsAnnotation, "nofile=1:2,memlock=-1", ""},
		{UlimitsAnnotation, "nofile=-1:2", "at most HARD"},
		{UlimitsAnnotation, "files=1", "must be one of"},
		{ForContainer(UlimitsAnnotation, container), "nofile=many", "must be SOFT"},
		{ForContainer(UserAnnotation, container), "app", ""},
		{ForContainer(UserAnnotation, "other"), "app", `no container "other"`},
		{TmpfsAnnotation, volume + "=1770:1:2", ""},
		{TmpfsAnnotation, volume + "=17777", "must be MODE"},
		{TmpfsAnnotation, volume + "=700:1", "must be MODE"},
		{TmpfsAnnotation, "other=700", "medium Memory"},
	} {
		p.Annotations = map[string]string{c.name: c.text}
		says(t, c.name+": "+c.text, p, c.want)
		if advice := append(AdviseAnnotations("Pod", p.Annotations), AdviseTemplate(p.Annotations)...); advice != nil {
			t.Errorf("%s: %q", c.name, advice)
		}
	}
}

func TestExtrasAreRead(t *testing.T) {
	e := Extras{
		UserAnnotation: "app", ForContainer(UserAnnotation, "b"): "",
		UlimitsAnnotation: "nofile=1:2,memlock=-1", ForContainer(UlimitsAnnotation, "b"): "core=0",
		TmpfsAnnotation:   "run=1770:1:2,tmp=700",
		SysctlsAnnotation: "net.ipv4.ip_local_reserved_ports=80,8000-8010,net/ipv4/conf/eth0.1/rp_filter=2,net.ipv4.tcp_syncookies=0",
	}
	if a, b := e.User("a"), e.User("b"); a != "app" || b != "" {
		t.Errorf("users %q and %q", a, b)
	}
	if a, b := e.Ulimits("a"), e.Ulimits("b"); !maps.Equal(a, map[string]Ulimit{"nofile": {1, 2}, "memlock": {math.MaxUint64, math.MaxUint64}}) ||
		!maps.Equal(b, map[string]Ulimit{"core": {}}) {
		t.Errorf("limits %v and %v", a, b)
	}
	if got := e.Tmpfs(); !maps.Equal(got, map[string]Tmpfs{"run": {0o1770, 1, 2}, "tmp": {Mode: 0o700}}) {
		t.Errorf("tmpfs %v", got)
	}
	pod := &corev1.PodSpec{SecurityContext: &corev1.PodSecurityContext{Sysctls: []corev1.Sysctl{{Name: "net/ipv4/tcp_syncookies", Value: "1"}}}}
	want := map[string]string{"net.ipv4.ip_local_reserved_ports": "80,8000-8010", "net.ipv4.conf.eth0/1.rp_filter": "2", "net.ipv4.tcp_syncookies": "1"}
	if got := e.Sysctls(pod); !maps.Equal(got, want) {
		t.Errorf("sysctls %v", got)
	}
}
