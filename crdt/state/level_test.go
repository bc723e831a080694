package state

import "testing"

func TestLevelOfATemplate(t *testing.T) {
	type object = map[string]any
	noted := func(name string) object { return object{"metadata": object{"annotations": object{name: "x"}}} }
	sysctls := func(list ...any) object {
		return object{"spec": object{"securityContext": object{"sysctls": append([]any{}, list...)}}}
	}
	for _, c := range []struct {
		template object
		want     int
	}{
		{object{"spec": object{"hostPID": false}}, 0},
		{object{"spec": object{"hostPID": true}}, 2},
		{sysctls(), 0}, // stored by charts before level 6, and has to go on running on older nodes
		{sysctls(object{"name": "net.ipv4.tcp_syncookies", "value": "1"}), 6},
		{noted("holon.dev/user"), 5},
		{noted("holon.dev/user.web"), 6},
		{noted("holon.dev/username"), 0},
		{noted("holon.dev/ulimits"), 6},
		{noted("holon.dev/ulimits.web"), 6},
		{noted("holon.dev/sysctls"), 6},
		{noted("holon.dev/tmpfs"), 6},
	} {
		for resource, value := range map[string]object{Pods: c.template, Deployments: {"spec": object{"template": c.template}}} {
			if level, fields := LevelOf(resource, Written(nil, mustFlattenAs(t, resource, value)).Registers); level != c.want || len(fields) != min(level, 1) {
				t.Errorf("%s %v: level %d because of %q, want %d", resource, value, level, fields, c.want)
			}
		}
	}
}
