package convert

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
)

// handled are the fields of a service that the conversion reads, each with all that is below it. Every other field gets a note,
// including those that later versions of Compose will add. A star stands for the name of a network.
var handled = strings.Fields(`
	annotations attach cap_add cap_drop command container_name cpu_count cpus depends_on devices dns dns_opt dns_search entrypoint
	env_file environment expose extends extra_hosts group_add healthcheck hostname image init ipc label_file labels links mem_limit
	mem_reservation network_mode networks.*.aliases pid ports post_start.command pre_stop.command privileged profiles pull_policy
	read_only restart scale security_opt shm_size stdin_open stop_grace_period sysctls tmpfs tty ulimits user volumes_from working_dir
	platform gpus

	build.additional_contexts build.args build.context build.dockerfile build.dockerfile_inline build.extra_hosts build.labels
	build.network build.no_cache build.pull build.secrets build.tags build.target

	configs.gid configs.mode configs.source configs.target configs.uid secrets.gid secrets.mode secrets.source secrets.target secrets.uid

	deploy.endpoint_mode deploy.labels deploy.mode deploy.placement deploy.replicas deploy.resources.limits.cpus deploy.resources.limits.memory
	deploy.resources.reservations.cpus deploy.resources.reservations.memory deploy.resources.reservations.devices
	deploy.restart_policy.condition
	deploy.restart_policy.max_attempts deploy.update_config.delay deploy.update_config.order deploy.update_config.parallelism

	volumes.bind.create_host_path volumes.consistency volumes.read_only volumes.source volumes.target volumes.tmpfs.size
	volumes.tmpfs.mode volumes.type volumes.volume.nocopy volumes.volume.subpath
`)

// instead says what happens in place of the ignored fields that are common.
var instead = map[string]string{
	"deploy.restart_policy.delay":  "restarts back off from 10 s to 5 min",
	"deploy.restart_policy.window": "restarts back off from 10 s to 5 min",
	"device_cgroup_rules":          "name the device in devices, by its path in /dev/serial/by-id if it has one",
	"runtime":                      "for an NVIDIA GPU, write gpus: all",
	"develop":                      "run 'holon compose up --build' after a change",
	"external_links":               "a service of another project is SERVICE.PROJECT",
	"logging":                      "the node keeps and rotates the log",
	"networks.*.ipv4_address":      "a pod gets its address from its node; use the service's name",
	"networks.*.ipv6_address":      "a pod gets its address from its node; use the service's name",
	"stop_signal":                  "the container gets its image's stop signal",
	"volumes.bind.selinux":         "host files are not relabelled; with SELinux, run 'chcon -Rt container_file_t' on them",
}

// review notes the fields that the conversion does not read.
func (s *service) review() {
	var fields map[string]any
	text, err := json.Marshal(s.ServiceConfig)
	if err := cmp.Or(err, json.Unmarshal(text, &fields)); err != nil {
		s.refuse("", "", "%v", err)
	}
	for _, key := range sortedKeys(fields) {
		s.reviewField([]string{key}, "", fields[key])
	}
}

func (s *service) reviewField(path []string, item string, value any) {
	pattern := slices.Clone(path)
	if path[0] == "networks" && len(path) > 1 {
		pattern[1] = "*"
	}
	field := strings.Join(pattern, ".")
	if value == nil || slices.Contains(handled, field) {
		return
	}
	if !slices.ContainsFunc(handled, func(h string) bool { return strings.HasPrefix(h, field+".") }) {
		text := "ignored: " + cmp.Or(instead[field], "holon has no equivalent")
		s.c.note(Note{Path: append(s.path(""), path...), Item: item, Text: text})
		return
	}
	switch value := value.(type) {
	case map[string]any:
		if target, ok := value["target"].(string); ok {
			item = strings.TrimPrefix(target, secretsDir+"/")
		}
		for _, key := range sortedKeys(value) {
			s.reviewField(append(slices.Clone(path), key), item, value[key])
		}
	case []any:
		for _, element := range value {
			s.reviewField(path, item, element)
		}
	}
}
