package node

import (
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admission/v1"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/internal/shell/object"
)

const (
	deploymentsPath = "/apis/apps/v1/namespaces/default/deployments"
	admissionPath   = "/apis/admissionregistration.k8s.io/v1/"
	podRule         = `[{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}]`
	someBackup      = "t/" + testCluster + "/default/data/00000000-0000-4000-8000-000000000000/" + testCluster + testCluster
	webContainer    = `{"name": "app", "image": "web", "command": ["run"]}`
)

// templateWith is a template with more in its metadata and its spec.
func templateWith(meta, spec string) string {
	return `{"metadata": {` + meta + `"labels": {"app": "web"}}, "spec": {` + spec + `"containers": [` + webContainer + `]}}`
}

func workloadWith(name string, replicas int, template string) string {
	return fmt.Sprintf(`{"metadata": {"name": %q}, "spec": {"replicas": %d, "selector": {"matchLabels": {"app": "web"}}, "template": %s}}`, name, replicas, template)
}

func (s threeNodes) enforce(level, warning string) {
	s.t.Helper()
	s.api[0].says(http.StatusOK, warning, "PATCH /api/v1/namespaces/default", `{"metadata": {"labels": {"pod-security.kubernetes.io/enforce": "`+level+`"}}}`, mergePatch)
}

func TestPodSecurityHoldsForAllThatMakesAPod(t *testing.T) {
	withThreeNodes(t, func(s threeNodes) {
		c, onHost := s.api[0], templateWith("", `"hostNetwork": true,`)
		c.want(http.StatusCreated, "POST "+deploymentsPath, workloadWith("older", 1, onHost))
		c.want(http.StatusCreated, "POST "+inDefault+"pods", `{"metadata": {"name": "p"}, "spec": {"containers": [`+webContainer+`]}}`)
		s.rest()
		c.says(http.StatusUnprocessableEntity, "must be one of", "PATCH /api/v1/namespaces/default", `{"metadata": {"labels": {"pod-security.kubernetes.io/enforce": "x"}}}`, mergePatch)
		s.enforce("baseline", "existing pods in namespace")
		c.shows(problemsPath, "older breaks the Pod Security level")
		c.patch(deploymentsPath+"/older/scale", `{"spec": {"replicas": 2}}`)

		for text, template := range map[string]string{
			"hostNetwork=true":    onHost,
			"holon.dev/devices":   templateWith(`"annotations": {"holon.dev/devices.app": "/dev/sda"},`, ""),
			"forbidden sysctls":   templateWith(`"annotations": {"holon.dev/sysctls": "kernel.msgmax=1"},`, ""),
			"not raise rtprio":    templateWith(`"annotations": {"holon.dev/ulimits": "nofile=9000,rtprio=99"},`, ""),
			"hostPath volumes (v": templateWith("", `"volumes": [{"name": "v", "hostPath": {"path": "/"}}],`),
		} {
			c.says(http.StatusForbidden, text, "POST "+deploymentsPath, workloadWith("new", 1, template))
			c.says(http.StatusForbidden, text, "POST "+inDefault+"pods", strings.Replace(template, `"labels"`, `"name": "new", "labels"`, 1))
			c.says(http.StatusForbidden, text, "POST /apis/batch/v1/namespaces/default/cronjobs", `{"metadata": {"name": "new"}, "spec": {"schedule": "@daily",
				"jobTemplate": {"spec": {"template": `+strings.Replace(template, `"containers"`, `"restartPolicy": "Never", "containers"`, 1)+`}}}}`)
		}
		c.says(http.StatusForbidden, "privileged", "PATCH "+inDefault+"pods/p/ephemeralcontainers",
			`{"spec": {"ephemeralContainers": [{"name": "debug", "image": "web", "securityContext": {"privileged": true}}]}}`, mergePatch)
		c.says(http.StatusForbidden, "holon.dev/devices", "PATCH "+inDefault+"pods/p", `{"metadata": {"annotations": {"holon.dev/devices": "/dev/sda"}}}`, mergePatch)

		s.enforce("restricted", "")
		c.patch(inDefault+"pods/p", `{"metadata": {"labels": {"a": "b"}}}`)
		c.says(http.StatusForbidden, "holon.dev/user", "POST "+deploymentsPath, workloadWith("new", 1, templateWith(`"annotations": {"holon.dev/user": "toor"},`, "")))
		c.says(http.StatusForbidden, "a command's user", "POST "+inDefault+"pods/p/exec?stdout=1&"+holonv1.ExecParameter+"="+url.QueryEscape(`{"command":["id"],"user":"0"}`), "")

		s.decline(defaults.PodSecurity)
		c.says(http.StatusCreated, "holon defaults adopt pod-security", "POST "+deploymentsPath, workloadWith("new", 0, onHost))
	})
}

func (s threeNodes) forbid(rules, expression string) {
	s.api[0].want(http.StatusCreated, "POST "+admissionPath+"validatingadmissionpolicies", fmt.Sprintf(
		`{"metadata": {"name": "rule"}, "spec": {"matchConstraints": {"resourceRules": %s}, "validations": [{"expression": %q, "message": "not here"}]}}`, rules, expression))
	s.api[0].want(http.StatusCreated, "POST "+admissionPath+"validatingadmissionpolicybindings",
		`{"metadata": {"name": "rule"}, "spec": {"policyName": "rule", "validationActions": ["Deny"]}}`)
}

func TestAPolicyForPodsHoldsForTemplates(t *testing.T) {
	withThreeNodes(t, func(s threeNodes) {
		s.forbid(podRule, `object.metadata.ownerReferences[0].kind == "ReplicaSet" && request.userInfo.username.endsWith(":replicaset-controller") && !has(object.spec.hostname)`)
		s.api[0].want(http.StatusCreated, "POST "+deploymentsPath, workloadWith("web", 1, templateWith("", "")))
		const named = `{"spec": {"template": {"spec": {"hostname": "a"}}}}`
		s.api[1].says(http.StatusForbidden, "not here", "PATCH "+deploymentsPath+"/web", named, mergePatch)
		s.decline(defaults.AdmitTemplates)
		s.api[1].says(http.StatusOK, "holon defaults adopt admit-templates", "PATCH "+deploymentsPath+"/web", named, mergePatch)
	})
}

func TestARuleAgainstExecAlsoGuardsTheFilesOfClaims(t *testing.T) {
	for _, resource := range []string{"pods/exec", "persistentvolumeclaims/*"} {
		withThreeNodes(t, func(s threeNodes) {
			s.forbid(`[{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CONNECT"], "resources": ["`+resource+`"]}]`, "false")
			for _, method := range []string{"GET ", "PUT "} {
				s.api[0].says(http.StatusUnprocessableEntity, "not here", method+holonv1.ArchivesPath+"/default/data", "")
			}
			for _, path := range []string{holonv1.RestoreClaimPath, holonv1.RestoreVolumePath} {
				s.api[0].says(http.StatusUnprocessableEntity, "not here", "POST "+path+"/default/data", `{"ref": "`+someBackup+`"}`)
			}
		})
	}
}

// injector adds a sidecar to every pod.
type injector struct {
	*httptest.Server
	calls atomic.Int32
	down  atomic.Bool
	added atomic.Pointer[string] // to the sidecar
}

// newInjector must be called outside the test's bubble. It keeps no connection, since an open one would stop the clock there.
func newInjector(t *testing.T) *injector {
	in := &injector{}
	in.added.Store(new(""))
	in.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var review admissionv1.AdmissionReview
		if in.calls.Add(1); in.down.Load() || json.NewDecoder(r.Body).Decode(&review) != nil {
			http.Error(w, "down", http.StatusServiceUnavailable)
			return
		}
		patch := `[{"op": "add", "path": "/spec/containers/-", "value": {` + *in.added.Load() + `"name": "sidecar", "image": "web", "command": ["run"]}}]`
		review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: true, Patch: []byte(patch), PatchType: new(admissionv1.PatchTypeJSONPatch)}
		review.Request = nil
		_ = json.NewEncoder(w).Encode(review)
	}))
	in.Config.SetKeepAlivesEnabled(false)
	in.StartTLS()
	t.Cleanup(in.Close)
	return in
}

func (in *injector) install(c adminClient, failurePolicy string) {
	bundle := base64.StdEncoding.EncodeToString(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: in.Certificate().Raw}))
	c.want(http.StatusCreated, "POST "+admissionPath+"mutatingwebhookconfigurations", fmt.Sprintf(`{"metadata": {"name": "inject"}, "webhooks": [{
		"name": "inject.example.com", "rules": %s, "clientConfig": {"url": %q, "caBundle": %q}, "sideEffects": "None", "admissionReviewVersions": ["v1"],
		"failurePolicy": %q}]}`, podRule, in.URL, bundle, failurePolicy))
}

// wantPods waits until a node shows so many ready pods, and wants each to have that many containers.
func (s threeNodes) wantPods(node, pods, containers int) {
	s.t.Helper()
	s.rest()
	m := s.nodes[node]
	s.await(fmt.Sprint(pods, " pods are ready"), func() bool { return len(m.readyPods()) == pods })
	for _, ready := range m.readyPods() {
		o, _ := m.cfg.Cache.Get(cache.Key{Resource: state.Pods, Namespace: "default", Name: strings.Fields(ready)[0]})
		if has := object.List(o.Value()["status"].(map[string]any)["containerStatuses"]); len(has) != containers {
			s.t.Errorf("%s runs %d containers, want %d", ready, len(has), containers)
		}
	}
}

func TestAWebhookIsAskedOnceForATemplateAndNeverForAFailover(t *testing.T) {
	in := newInjector(t)
	withThreeNodes(t, func(s threeNodes) {
		c := s.api[1]
		in.install(c, "Fail")
		in.down.Store(true)
		c.want(http.StatusCreated, "POST "+deploymentsPath, workloadWith("web", 3, templateWith("", "")))
		s.rest()
		c.says(http.StatusOK, "!web-", "GET "+inDefault+"pods", "")
		c.shows(deploymentsPath+"/web", "FailedCreate", "inject.example.com")
		c.shows(holonv1.WhyPath+"/deployments.apps/default/web", "inject.example.com")

		in.down.Store(false)
		s.wantPods(1, 3, 2)
		for _, path := range []string{deploymentsPath, "/apis/apps/v1/namespaces/default/replicasets"} { // or an undo would inject it twice
			c.says(http.StatusOK, "!sidecar", "GET "+path, "")
		}

		in.down.Store(true)
		calls := in.calls.Load()
		s.cutOff(0)
		c.patch(deploymentsPath+"/web/scale", `{"spec": {"replicas": 4}}`)
		s.wantPods(1, 4, 2)
		if in.calls.Load() != calls {
			t.Error("a failover or a scaling has called the webhook")
		}
		s.net.Heal()
		s.wantPods(1, 4, 2)

		before := s.nodes[1].readyPods()
		c.patch(deploymentsPath+"/web", `{"spec": {"template": {"spec": {"hostname": "next"}}}}`)
		s.wantPods(1, 4, 2)
		c.shows(deploymentsPath+"/web", `"generation":3`, `"observedGeneration":2`)
		s.rest()
		s.rest()
		c.shows(problemsPath, "web runs an earlier version")
		if now := s.nodes[1].readyPods(); !slices.Equal(now, before) {
			t.Errorf("a template that is not admitted has replaced %v by %v", before, now)
		}

		c.want(http.StatusOK, "DELETE "+admissionPath+"mutatingwebhookconfigurations/inject", "")
		s.rest()
		s.wantPods(1, 4, 1)
	})
}

func TestWhatAWebhookAddsIsJudgedToo(t *testing.T) {
	in := newInjector(t)
	withThreeNodes(t, func(s threeNodes) {
		c := s.api[0]
		c.want(http.StatusCreated, "POST "+deploymentsPath, workloadWith("web", 1, templateWith("", "")))
		s.enforce("baseline", "")
		in.install(c, "Ignore")
		in.added.Store(new(`"securityContext": {"privileged": true},`))
		s.wantPods(0, 1, 1)
		c.patch(deploymentsPath+"/web", `{"spec": {"template": {"spec": {"hostname": "next"}}}}`)
		s.wantPods(0, 1, 1)
		c.shows(deploymentsPath+"/web", "FailedCreate", "privileged")
		c.says(http.StatusOK, `!"next"`, "GET "+inDefault+"pods", "")

		in.down.Store(true)
		s.rest()
		s.wantPods(0, 1, 1)
		c.shows(inDefault+"pods", `"next"`)
		c.shows(problemsPath, "A webhook has not seen the pods of")
	})
}

func TestTheJobsOfACronJobCallNoWebhook(t *testing.T) {
	in := newInjector(t)
	withThreeNodes(t, func(s threeNodes) {
		in.install(s.api[0], "Fail")
		s.api[0].want(http.StatusCreated, "POST /apis/batch/v1/namespaces/default/cronjobs", `{"metadata": {"name": "nightly"}, "spec": {"schedule": "*/2 * * * *",
			"concurrencyPolicy": "Forbid", "jobTemplate": {"spec": {"template": `+templateWith("", `"restartPolicy": "Never",`)+`}}}}`)
		s.rest()
		in.down.Store(true)
		time.Sleep(2 * time.Minute)
		s.wantPods(0, 1, 2)
	})
}
