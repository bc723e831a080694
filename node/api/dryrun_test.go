package api

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime"

	"holon/crdt/state"
	"holon/node/api/kinds"
)

const (
	podSpecSample  = `{"restartPolicy":"Never","containers":[{"name":"c","image":"i"}]}`
	templateSample = `"template":{"metadata":{"labels":{"a":"b"}},"spec":{"containers":[{"name":"c","image":"i"}]}}`
	selectorSample = `"selector":{"matchLabels":{"a":"b"}}`
)

// samples are, of each kind that can be made, what is to be said besides metadata.
var samples = map[string]string{
	state.Namespaces: `"spec":{}`, state.ConfigMaps: `"data":{"k":"v"}`, state.Secrets: `"stringData":{"k":"sesame"}`, state.ServiceAccounts: `"imagePullSecrets":[]`,
	state.Pods: `"spec":` + podSpecSample, state.Services: `"spec":{"ports":[{"port":80}]}`,
	state.Endpoints: `"subsets":[{"addresses":[{"ip":"192.0.2.7"}]}]`, state.EndpointSlices: `"addressType":"IPv4","endpoints":[]`,
	state.Claims:      `"spec":{"accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"1Gi"}}}`,
	state.Volumes:     `"spec":{"accessModes":["ReadWriteOnce"],"capacity":{"storage":"1Gi"},"hostPath":{"path":"/mnt"}}`,
	state.Deployments: `"spec":{` + selectorSample + "," + templateSample + `}`, state.DaemonSets: `"spec":{` + selectorSample + "," + templateSample + `}`,
	state.ReplicaSets:            `"spec":{` + selectorSample + "," + templateSample + `}`,
	state.ReplicationControllers: `"spec":{"selector":{"a":"b"},` + templateSample + `}`,
	state.StatefulSets:           `"spec":{"serviceName":"s",` + selectorSample + "," + templateSample + `}`,
	state.Jobs:                   `"spec":{"template":{"spec":` + podSpecSample + `}}`,
	state.CronJobs:               `"spec":{"schedule":"@daily","jobTemplate":{"spec":{"template":{"spec":` + podSpecSample + `}}}}`,
	state.Autoscalers:            `"spec":{"scaleTargetRef":{"kind":"Deployment","name":"web"},"maxReplicas":3}`,
	state.Budgets:                `"spec":{"minAvailable":1,` + selectorSample + `}`, state.PriorityClasses: `"value":7`, "leases.coordination.k8s.io": `"spec":{"holderIdentity":"me"}`,
	state.Roles: `"rules":[]`, state.ClusterRoles: `"rules":[]`,
	state.RoleBindings:        `"roleRef":{"apiGroup":"rbac.authorization.k8s.io","kind":"ClusterRole","name":"view"}`,
	state.ClusterRoleBindings: `"roleRef":{"apiGroup":"rbac.authorization.k8s.io","kind":"ClusterRole","name":"view"}`,
	state.StorageClasses:      `"provisioner":"example.org/fast"`,
	state.Ingresses:           `"spec":{"defaultBackend":{"service":{"name":"web","port":{"number":80}}}}`,
	state.NetworkPolicies:     `"spec":{"podSelector":{},"ingress":[{}]}`,
	state.IngressClasses:      `"spec":{"controller":"holon.dev/ingress"}`,
	state.Revocations:         `"spec":{"user":"eve"}`, state.Snapshots: `"spec":{}`,
	state.AddressPools:     `"spec":{"addresses":["192.0.2.240"]}`,
	state.BackupTargets:    `"spec":{"url":"dir:n1:/srv/backups","secretRef":{"namespace":"default","name":"s"}}`,
	state.Receivers:        `"spec":{"type":"ntfy","secretRef":{"namespace":"default","name":"s"}}`,
	state.GitSources:       `"spec":{"url":"https://git.example/site","serviceAccountName":"default"}`,
	state.Sites:            `"spec":{"hold":true}`,
	state.Releases:         `"spec":{"url":"https://git.example/till","waves":[{}]}`,
	state.Uplinks:          `"spec":{"site":"shop","addresses":["hub.example:6445"],"hubKey":"` + strings.Repeat("A", 43) + `="}`,
	state.VolumeSnapshots:  `"spec":{"source":{"persistentVolumeClaimName":"data"}}`,
	state.MutatingWebhooks: `"webhooks":[]`, state.ValidatingWebhooks: `"webhooks":[]`,
	state.AdmissionBindings: `"spec":{"policyName":"p","validationActions":["Deny"]}`,
	state.AdmissionPolicies: `"spec":{"validations":[{"expression":"true"}],
		"matchConstraints":{"resourceRules":[{"operations":["CREATE"],"apiGroups":[""],"apiVersions":["v1"],"resources":["secrets"]}]}}`,
	state.Quotas: `"spec":{"hard":{"pods":"3"}}`, state.LimitRanges: `"spec":{"limits":[{"type":"Container","max":{"cpu":"1"}}]}`,
	state.RuntimeClasses: `"handler":"crun"`, state.PodTemplates: templateSample,
	state.SigningRequests:  `"spec":{"signerName":"example.org/signer","usages":["client auth"],"request":"` + signingRequest("eve") + `"}`,
	state.Events:           `"involvedObject":{"namespace":"default"},"reason":"Seen"`,
	"events.events.k8s.io": `"regarding":{"namespace":"default"},"reason":"Seen","action":"See","type":"Normal","eventTime":"2026-01-02T03:04:05.000000Z","reportingController":"me","reportingInstance":"me-0"`,
}

// A dry run of any write, of any kind, answers what the write would, and changes nothing.
func TestADryRunIsAnsweredAsTheWriteIs(t *testing.T) {
	for k := range kinds.Builtin().All() {
		if !k.Can("create") || k.Question || k.Key() == state.Definitions { // TestADryRunOfADefinitionDefinesNothing in package node
			continue
		}
		t.Run(k.Plural, func(t *testing.T) {
			sample, ok := samples[k.GroupResource().String()]
			if !ok {
				t.Fatalf("there is no sample of %s", k.Key())
			}
			f := serve(t)
			path := groupPath(k.GroupVersion())
			if k.Namespaced {
				path += "/namespaces/default"
			}
			path += "/" + k.Plural
			name := "x"
			if k.Key() == state.Uplinks {
				name = state.UplinkName
			}
			object := func(label string) string {
				return fmt.Sprintf(`{"apiVersion":%q,"kind":%q,"metadata":{"name":%q,"labels":{"l":%q}},%s}`, k.GroupVersion(), k.Kind, name, label, sample)
			}
			const apply, merge = "Content-Type: application/apply-patch+yaml", "Content-Type: application/merge-patch+json"
			writes := []struct{ verb, method, path, body, media string }{
				{"create", "POST", path + "?", object("1"), ""},
				{"update", "PUT", path + "/" + name + "?", object("2"), ""},
				{"patch", "PATCH", path + "/" + name + "?", `{"metadata":{"labels":{"l":"3"}}}`, merge},
				{"patch", "PATCH", path + "/" + name + "?fieldManager=me&force=true&", object("4"), apply},
				{"delete", "DELETE", path + "/" + name + "?", "", ""},
				{"deletecollection", "DELETE", path + "?labelSelector=l&", "", ""},
			}
			for _, w := range writes {
				if !k.Can(w.verb) {
					continue
				}
				headers := []string{}
				if w.media != "" {
					headers = append(headers, w.media)
				}
				before, writes := f.do("GET", path, "").body, len(f.backend.mutated)
				tried := f.do(w.method, w.path+"dryRun=All", w.body, headers...)
				if len(f.backend.mutated) != writes || f.do("GET", path, "").body != before {
					t.Errorf("a dry run of %s %s has written", w.method, w.media)
				}
				if w.verb == "delete" || w.verb == "deletecollection" {
					tried.want(t, 200)
					continue
				}
				done := f.do(w.method, w.path, w.body, headers...)
				if tried.code != done.code || !reflect.DeepEqual(wished(t, tried), wished(t, done)) {
					t.Errorf("%s %s: the dry run answers %d %s\nthe write %d %s", w.method, w.media, tried.code, tried.body, done.code, done.body)
				}
			}
		})
	}
}

// wished is what an answer says besides what only the store knows.
func wished(t *testing.T, a answer) map[string]any {
	t.Helper()
	var object map[string]any
	check(t, json.Unmarshal([]byte(a.body), &object))
	object = runtime.DeepCopyJSON(object)
	delete(object, "status")
	meta, _ := object["metadata"].(map[string]any)
	for _, of := range []string{"uid", "creationTimestamp", "resourceVersion", "generation", "managedFields"} {
		delete(meta, of)
	}
	return object
}
