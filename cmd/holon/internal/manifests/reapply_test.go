package manifests

import (
	"testing"

	utiljson "k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/yaml"

	"holon/crdt/state/schema"
)

// parsed reads one value of YAML as the command line reads objects.
func parsed(t *testing.T, text string) any {
	t.Helper()
	data, err := yaml.YAMLToJSONStrict([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	var value any
	if err := utiljson.Unmarshal(data, &value); err != nil {
		t.Fatal(err)
	}
	return value
}

// Each case: what the file said, what it says now, what is there, and what shall be there.
func TestReapply(t *testing.T) {
	container := schema.Of("pods").Field("spec").Field("containers").Elem()
	pod, service, deployment := schema.Of("pods").Field("spec"), schema.Of("services").Field("spec"), schema.Of("deployments.apps").Field("spec")
	for name, tc := range map[string]struct {
		of                   *schema.Type
		was, now, live, want string
	}{
		"TCP beside UDP": {container,
			"ports: [{containerPort: 53, protocol: UDP}]",
			"ports: [{containerPort: 53, protocol: UDP}, {containerPort: 53}]",
			"ports: [{containerPort: 53, protocol: UDP}]",
			"ports: [{containerPort: 53, protocol: UDP}, {containerPort: 53}]"},
		"no protocol is TCP": {container,
			"ports: [{containerPort: 53}]",
			"ports: [{containerPort: 53, name: dns}]",
			"ports: [{containerPort: 53, protocol: TCP}]",
			"ports: [{containerPort: 53, protocol: TCP, name: dns}]"},
		"UDP in place of TCP": {container,
			"ports: [{containerPort: 53}]", "ports: [{containerPort: 53, protocol: UDP}]",
			"ports: [{containerPort: 53, protocol: TCP}]", "ports: [{containerPort: 53, protocol: UDP}]"},
		"one port at two addresses of the host": {container,
			"ports: [{containerPort: 80, hostPort: 80, hostIP: 10.0.0.1}]",
			"ports: [{containerPort: 80, hostPort: 80, hostIP: 10.0.0.1}, {containerPort: 80, hostPort: 80, hostIP: 10.0.0.2}]",
			"ports: [{containerPort: 80, hostPort: 80, hostIP: 10.0.0.1, protocol: TCP}]",
			"ports: [{containerPort: 80, hostPort: 80, hostIP: 10.0.0.1, protocol: TCP}, {containerPort: 80, hostPort: 80, hostIP: 10.0.0.2}]"},
		"ports of a Service keep what the server gave": {service,
			"ports: [{name: u, port: 53, protocol: UDP}]",
			"ports: [{name: t, port: 53}, {name: u, port: 53, protocol: UDP}]",
			"{clusterIP: 10.1.2.3, ports: [{name: u, port: 53, protocol: UDP, targetPort: 53, nodePort: 30053}]}",
			"{clusterIP: 10.1.2.3, ports: [{name: t, port: 53}, {name: u, port: 53, protocol: UDP, targetPort: 53, nodePort: 30053}]}"},
		"a variable that is there twice": {container,
			"env: [{name: A, value: a}]", "env: [{name: A, value: a}, {name: B, value: b}, {name: A, value: $(A):c}]",
			"env: [{name: A, value: a}]", "env: [{name: A, value: a}, {name: B, value: b}, {name: A, value: $(A):c}]"},
		"and is there once again": {container,
			"env: [{name: A, value: a}, {name: A, value: b}]", "env: [{name: A, value: c}]",
			"env: [{name: A, value: a}, {name: A, value: b}]", "env: [{name: A, value: c}]"},
		"a value becomes a reference, whoever set the value": {container,
			"{}", "env: [{name: A, valueFrom: {secretKeyRef: {name: s, key: a}}}]",
			"env: [{name: A, value: a}]", "env: [{name: A, valueFrom: {secretKeyRef: {name: s, key: a}}}]"},
		"one reference becomes another": {container,
			"{}", "env: [{name: A, valueFrom: {secretKeyRef: {name: s, key: a}}}]",
			"env: [{name: A, valueFrom: {configMapKeyRef: {name: s, key: a}}}]", "env: [{name: A, valueFrom: {secretKeyRef: {name: s, key: a}}}]"},
		"a volume has one source": {pod,
			"{}", "volumes: [{name: v, configMap: {name: c}}]",
			"volumes: [{name: v, emptyDir: {}}]", "volumes: [{name: v, configMap: {name: c}}]"},
		"a volume that did not change keeps its defaults": {pod,
			"volumes: [{name: v, configMap: {name: c}}]", "volumes: [{name: v, configMap: {name: c}}]",
			"volumes: [{name: v, configMap: {name: c, defaultMode: 420}}]", "volumes: [{name: v, configMap: {name: c, defaultMode: 420}}]"},
		"a probe has one handler": {container,
			"{}", "livenessProbe: {exec: {command: [a]}}",
			"livenessProbe: {httpGet: {port: 80}, periodSeconds: 10}", "livenessProbe: {exec: {command: [a]}}"},
		"Recreate takes no rollingUpdate": {deployment,
			"replicas: 1", "{replicas: 1, strategy: {type: Recreate}}",
			"{replicas: 1, strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 1}}}", "{replicas: 1, strategy: {type: Recreate}}"},
		"limits of others stay": {container,
			"resources: {requests: {cpu: 1}}", "resources: {requests: {cpu: 2}}",
			"resources: {requests: {cpu: 1, memory: 1Gi}, limits: {cpu: 4}}", "resources: {requests: {cpu: 2, memory: 1Gi}, limits: {cpu: 4}}"},
		"others' elements keep their places": {pod,
			"initContainers: [{name: a}, {name: c}]", "initContainers: [{name: c}, {name: a}, {name: d}]",
			"initContainers: [{name: x}, {name: a}, {name: y}, {name: z}, {name: c}]", "initContainers: [{name: x}, {name: c}, {name: a}, {name: y}, {name: z}, {name: d}]"},
		"a list that is gone leaves those of others": {container,
			"{image: a, env: [{name: A, value: a}]}", "image: a", "{image: a, env: [{name: B, value: b}, {name: A, value: a}]}", "{image: a, env: [{name: B, value: b}]}"},
		"a probe that is gone goes with its defaults": {container,
			"{image: a, livenessProbe: {exec: {command: [a]}}}", "image: a",
			"{image: a, livenessProbe: {exec: {command: [a]}, periodSeconds: 10}}", "image: a"},
		"null asks for the default": {deployment, "replicas: 3", "replicas: null", "{replicas: 3, paused: true}", "paused: true"},
		"args change as a whole":    {container, "args: [a, b]", "args: [b]", "args: [a, b, c]", "args: [b]"},
		"a selector of one label":   {service, "selector: {a: b}", "selector: {c: d}", "selector: {a: b}", "selector: {c: d}"},
	} {
		got := reapply(tc.of, parsed(t, tc.was), parsed(t, tc.now), parsed(t, tc.live))
		if want := parsed(t, tc.want); string(mustJSON(t, got)) != string(mustJSON(t, want)) {
			t.Errorf("%s:\n got %s\nwant %s", name, mustJSON(t, got), mustJSON(t, want))
		}
		if again := reapply(tc.of, parsed(t, tc.now), parsed(t, tc.now), got); string(mustJSON(t, again)) != string(mustJSON(t, got)) {
			t.Errorf("%s: the same once more makes %s of %s", name, mustJSON(t, again), mustJSON(t, got))
		}
	}
}

func TestSecretsAreMergedAsTheyAreStored(t *testing.T) {
	const head = "apiVersion: v1\nkind: Secret\nmetadata: {name: s}\n"
	current := stored(t, head+`stringData: {a: "1", b: "2"}`, nil)
	delete(current.Object, "stringData")
	current.Object["data"] = map[string]any{"a": "MQ==", "b": "Mg==", "others": "eA=="}
	for text, want := range map[string]string{
		`stringData: {a: "3"}`:                    `{"a":"Mw==","others":"eA=="}`,
		"data: {a: MQ==}\nstringData: {b: \"2\"}": `{"a":"MQ==","b":"Mg==","others":"eA=="}`,
		`data: {a: "M\nQ=="}`:                     `{"a":"MQ==","others":"eA=="}`, // wrapped, as base64 does it
		`type: Opaque`:                            `{"others":"eA=="}`,
	} {
		next := after(t, "secret", head+text, current)
		if got := string(mustJSON(t, next.Object["data"])); got != want || next.Object["stringData"] != nil {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}
