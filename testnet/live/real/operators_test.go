package real

import (
	"context"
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

// load gives every node the image localhost/NAME:test.
func (s *site) load(name, program string) {
	s.t.Helper()
	s.check(hosts.Each(s.nodes, func(h *hosts.Host) error {
		_, err := h.Podman(s.t.Context(), "", "import", "--quiet", "--change", `ENTRYPOINT ["`+program+`"]`, "--change", "ENV PATH=/bin",
			filepath.Join(operatorsMade(s.t), name+".tar"), "localhost/"+name+":test")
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
	n1, sealed := s.nodes[0], filepath.Join(s.dir, "sealed.json")
	admin := "export HOME=" + s.dir + " KUBECONFIG=" + n1.DataDir() + "/kubeconfig; "
	s.script(n1, "helm install", admin+testenv.Bin()+"/helm install --wait -n kube-system sealed-secrets-controller "+made+
		"/sealed-secrets/helm/sealed-secrets --set image.registry=localhost,image.repository=sealed-secrets,image.tag=test")
	s.script(n1, "kubeseal", admin+`echo '{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "pin"}, "stringData": {"pin": "1234"}}' | `+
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
	if _, err := s.nodes[1].Holon(s.t.Context(), "", "patch", "httproute/shop", "--type", "merge", "-p", noPort); err == nil || !strings.Contains(err.Error(), "Must have port") {
		s.t.Errorf("a route that breaks a CEL rule: %v", err)
	}
}
