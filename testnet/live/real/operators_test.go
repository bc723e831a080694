package real

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"holon/testnet/live/hosts"
	"holon/testnet/testenv"
)

// operatorsMade is the directory that operators/build.sh has filled.
func operatorsMade(t *testing.T) string {
	testenv.Need(t, testenv.Hours)
	made := testenv.Bin("_operators")
	if _, err := os.Stat(made); err != nil {
		t.Fatalf("%v; make it with 'make bin/_operators'", err)
	}
	return made
}

// nobody is the user of images whose manifests say runAsNonRoot and name none.
const nobody = "USER 65534"

// load gives every node the image localhost/NAME:test, with some more lines of a Containerfile.
func (s *site) load(name, program string, lines ...string) {
	s.t.Helper()
	s.loadArchive(filepath.Join(operatorsMade(s.t), name+".tar"), name, append(lines, `ENTRYPOINT ["`+program+`"]`, "ENV PATH=/bin")...)
}

func (s *site) loadArchive(archive, name string, lines ...string) {
	s.t.Helper()
	args := []string{"import", "--quiet"}
	for _, line := range lines {
		args = append(args, "--change", line)
	}
	args = append(args, archive, "localhost/"+name+":test")
	s.check(hosts.Each(s.nodes, func(h *hosts.Host) error {
		_, err := h.Podman(s.t.Context(), "", args...)
		return err
	}))
}

// install applies a file as its makers have published it, but for pairs of an expression and what replaces it.
func (s *site) install(file string, replace ...string) {
	s.t.Helper()
	text, err := os.ReadFile(file)
	s.check(err)
	for i := 0; i < len(replace); i += 2 {
		text = regexp.MustCompile(replace[i]).ReplaceAll(text, []byte(replace[i+1]))
	}
	s.must("apply "+filepath.Base(file), func(ctx context.Context) error {
		_, err := s.nodes[0].Holon(ctx, string(text), "apply", "--server-side", "-f", "-")
		return err
	})
}

// installKustomized is install for a directory with a kustomization.
func (s *site) installKustomized(dir string, replace ...string) {
	s.t.Helper()
	file := filepath.Join(s.dir, "kustomized.yaml")
	s.asAdmin("kustomize", "kubectl kustomize "+dir+" >"+file)
	s.install(file, replace...)
}

// asAdmin runs shell commands on the first node, with its kubeconfig and the programs in bin.
func (s *site) asAdmin(what, script string) {
	s.t.Helper()
	s.script(s.nodes[0], what, "export HOME="+s.dir+" KUBECONFIG="+s.nodes[0].DataDir()+"/kubeconfig PATH="+testenv.Bin()+":$PATH; "+script)
}

// refuses fails unless a command fails with some words.
func (s *site) refuses(words string, args ...string) {
	s.t.Helper()
	if _, err := s.nodes[1].Holon(s.t.Context(), "", args...); err == nil || !strings.Contains(err.Error(), words) {
		s.t.Errorf("holon %v: %v, want an error with %q", args, err, words)
	}
}

// shows waits until the last node has some words at a JSON path of an object.
func (s *site) shows(object, path, words string) {
	s.t.Helper()
	s.until(object+" has "+words, words, holon(s.nodes[2], "get", object, "-o", "jsonpath={"+path+"}"))
}

func TestOperatorsRunUnchanged(t *testing.T) {
	made := operatorsMade(t)
	shared, _ := newBareSite(t, 0)
	shared.found()
	for name, play := range map[string]func(*site, string){
		"sample-controller": sampleController, "sealed-secrets": sealedSecrets, "prometheus-operator": prometheusOperator, "Traefik": traefik,
		"cert-manager": certManager, "Flux": flux, "kube-state-metrics": kubeStateMetrics, "OpenTofu": openTofu,
	} {
		t.Run(name, func(t *testing.T) {
			s := *shared
			s.t = t
			play(&s, made)
		})
	}
}

func sampleController(s *site, made string) {
	s.load("sample", "/bin/sample-controller")
	s.install(made + "/sample/artifacts/examples/crd-status-subresource.yaml")
	s.install("testdata/operators/sample.yaml")
	s.shows("deployment/of-foo", ".metadata.ownerReferences[0].kind", "Foo")
	s.shows("foo/foo", ".status", "availableReplicas")
	s.run(s.nodes[1], "patch", "foo/foo", "--type", "merge", "-p", `{"spec": {"replicas": 2}}`)
	s.shows("deployment/of-foo", ".spec.replicas", "2")
	s.run(s.nodes[1], "delete", "foo/foo")
	s.until("the Deployment goes with its owner", "not found", failure(holon(s.nodes[2], "get", "deployment/of-foo")))
}

// failure gives a command's error as its output.
func failure(try func(context.Context) (string, error)) func(context.Context) (string, error) {
	return func(ctx context.Context) (string, error) {
		out, err := try(ctx)
		if err != nil {
			return err.Error(), nil
		}
		return out, nil
	}
}

func sealedSecrets(s *site, made string) {
	s.load("sealed-secrets", "/bin/controller")
	sealed := filepath.Join(s.dir, "sealed.json")
	s.asAdmin("helm install", "helm install --wait -n kube-system sealed-secrets-controller "+made+
		"/sealed-secrets/helm/sealed-secrets --set image.registry=localhost,image.repository=sealed-secrets,image.tag=test")
	s.asAdmin("kubeseal", `echo '{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "pin"}, "stringData": {"pin": "1234"}}' | `+
		made+"/kubeseal >"+sealed)
	s.install(sealed)
	s.shows("secret/pin", ".data.pin", "MTIzNA==")
	s.shows("sealedsecret/pin", ".status.conditions[0].status", "True")
}

func prometheusOperator(s *site, made string) {
	s.load("prometheus-operator", "/bin/operator")
	s.load("reloader", "/bin/prometheus-config-reloader")
	s.load("prometheus", "/bin/prometheus")
	s.install(made+"/prometheus-operator/bundle.yaml",
		`reloader=\S+:v[\d.]+`, "reloader=localhost/reloader:test", `image: \S+/prometheus-operator:v[\d.]+`, "image: localhost/prometheus-operator:test")
	s.install("testdata/operators/prometheus.yaml")
	s.shows("prometheus/main", `.status.conditions[?(@.type=="Available")].status`, "True")
	s.until("Prometheus scrapes what a ServiceMonitor selects", `"job":"prometheus-operator"`,
		shell(s.visitor, "curl --silent --max-time 5 'http://%s:30090/api/v1/query?query=up==1'", s.nodes[1].Address()))
}

func traefik(s *site, made string) {
	s.run(s.nodes[0], "apply", "--server-side", "-f", made+"/gateway-api/config/crd/standard")
	s.install("testdata/operators/gateway.yaml", "MADE", made)
	s.until("the route leads to the shop", "the shop is open", shell(s.visitor, "curl --silent --max-time 5 -H 'Host: shop.lan' http://%s:30080/", s.nodes[1].Address()))
	s.shows("httproute/shop", `.status.parents[0].conditions[?(@.type=="Accepted")].status`, "True")
	const noPort = `{"spec": {"rules": [{"backendRefs": [{"name": "shop"}]}]}}`
	s.refuses("Must have port", "patch", "httproute/shop", "--type", "merge", "-p", noPort) // a CEL rule
}

func kubeStateMetrics(s *site, made string) {
	s.load("kube-state-metrics", "/bin/kube-state-metrics")
	s.installKustomized(made+"/modules/kube-state-metrics/examples/standard", `image: \S+`, "image: localhost/kube-state-metrics:test")
	s.install("testdata/operators/counted.yaml")
	reports := func(series string, times int) {
		s.t.Helper()
		line := regexp.MustCompile("(?m)^" + series + "$")
		s.until("kube-state-metrics reports "+series, fmt.Sprintf("[%d times]", times), func(ctx context.Context) (string, error) {
			page, err := s.visitor.Fetch(ctx, fmt.Sprintf("http://%s:30081/metrics", s.nodes[1].Address()))
			return fmt.Sprintf("[%d times]", len(line.FindAllString(page, -1))), err
		})
	}
	reports(`kube_node_status_condition{.*condition="Ready",status="true"} 1`, len(s.nodes))
	reports(`kube_node_status_allocatable{.*resource="memory".*} [1-9].*`, len(s.nodes))
	for _, replicas := range []int{2, 3, 1} {
		s.run(s.nodes[1], "scale", "deployment/counted", "--replicas", fmt.Sprint(replicas))
		reports(fmt.Sprintf(`kube_deployment_status_replicas_available{.*deployment="counted"} %d`, replicas), 1)
		reports(`kube_pod_status_ready{.*pod="counted-.*condition="true"} 1`, replicas)
		reports(`kube_pod_info{.*pod="counted-.*node="[^"]+",created_by_kind="ReplicaSet".*} 1`, replicas)
	}
	reports(`kube_replicaset_owner{.*owner_kind="Deployment",owner_name="counted".*} 1`, 1)
	// It only logs a kind that it cannot list. MutatingAdmissionPolicies are in v1 only after Kubernetes 1.35.
	for line := range strings.Lines(s.run(s.nodes[0], "logs", "-n", "kube-system", "deployment/kube-state-metrics")) {
		if strings.Contains(line, "failed to list") && !strings.Contains(line, "*v1.MutatingAdmissionPolicy") {
			s.t.Errorf("kube-state-metrics: %s", line)
		}
	}
}

func openTofu(s *site, made string) {
	dir := filepath.Join(s.dir, "tofu")
	s.check(os.CopyFS(dir, os.DirFS("testdata/operators/tofu")))
	tofu := func(line string) {
		s.t.Helper()
		s.asAdmin("tofu "+line, "KUBE_CONFIG_PATH=$KUBECONFIG "+made+"/tofu -chdir="+dir+" "+line+" -no-color >&2")
	}
	tofu("init -plugin-dir=" + made + "/providers")
	tofu("apply -auto-approve")
	tofu("plan -detailed-exitcode")
	tofu("apply -auto-approve -var=greeting=changed")
	tofu("plan -detailed-exitcode -var=greeting=changed")
	tofu("destroy -auto-approve")
	s.until("the namespace is gone", "not found", failure(holon(s.nodes[2], "get", "namespace/tofu")))
}
