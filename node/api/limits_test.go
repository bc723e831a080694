package api

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"strings"
	"testing"
)

const inDefault, asMerge = "/api/v1/namespaces/default/", "Content-Type: application/merge-patch+json"

func podAsking(name, resources, more string) string {
	return fmt.Sprintf(`{"metadata":{"name":%q},"spec":{%s"containers":[{"name":"c","image":"i","resources":{%s}}]}}`, name, more, resources)
}

func TestAQuotaRefusesWhatExceedsIt(t *testing.T) {
	f := serve(t)
	f.do("POST", inDefault+"resourcequotas", `{"metadata":{"name":"q"},"spec":{"hard":{"secrets":"1","requests.cpu":"1"}}}`).want(t, 201)
	f.do("GET", inDefault+"resourcequotas/q", "").want(t, 200, `"used":{"requests.cpu":"0","secrets":"0"}`)
	f.do("POST", inDefault+"secrets", `{"metadata":{"name":"a"}}`).want(t, 201)
	f.do("POST", inDefault+"secrets", `{"metadata":{"name":"b"}}`).want(t, 403, "exceeded quota: q, requested: secrets=1, used: secrets=1, limited: secrets=1")
	f.do("PATCH", inDefault+"secrets/a", `{"stringData":{"k":"v"}}`, asMerge).want(t, 200)
	f.do("POST", inDefault+"pods", podAsking("silent", "", "")).want(t, 403, "must specify requests.cpu")
	f.do("POST", inDefault+"pods", podAsking("large", `"requests":{"cpu":"2"}`, "")).want(t, 403, "requested: requests.cpu=2")
	f.do("POST", inDefault+"pods", podAsking("small", `"requests":{"cpu":"1"}`, "")).want(t, 201)
}

func TestALimitRangeCompletesAndBoundsPods(t *testing.T) {
	f := serve(t)
	f.do("POST", inDefault+"limitranges", `{"metadata":{"name":"r"},"spec":{"limits":[{"type":"Container","max":{"cpu":"2"},"default":{"cpu":"1"}}]}}`).want(t, 201)
	f.do("POST", inDefault+"pods", podAsking("silent", "", "")).want(t, 201, `"limits":{"cpu":"1"}`, `"requests":{"cpu":"1"}`)
	f.do("POST", inDefault+"pods", podAsking("large", `"limits":{"cpu":"3"}`, "")).want(t, 403, "maximum cpu usage per Container is 2, but limit is 3")
	a := f.do("POST", "/apis/apps/v1/namespaces/default/deployments", `{"metadata":{"name":"d"},"spec":{`+selectorSample+","+templateSample+`}}`).want(t, 201, `"limits":{"cpu":"1"}`)
	if !strings.Contains(a.warnings, "the LimitRange r has added") {
		t.Errorf("a template is changed in silence: %q", a.warnings)
	}
}

func TestARuntimeClassAddsToItsPods(t *testing.T) {
	f, pod := serve(t), podAsking("p", "", `"runtimeClassName":"boxed",`)
	f.do("POST", inDefault+"pods", pod).want(t, 403, `RuntimeClass \"boxed\" not found`)
	f.do("POST", "/apis/node.k8s.io/v1/runtimeclasses",
		`{"metadata":{"name":"boxed"},"handler":"runsc","overhead":{"podFixed":{"cpu":"10m"}},"scheduling":{"nodeSelector":{"box":"yes"}}}`).want(t, 201)
	f.do("POST", inDefault+"pods", pod).want(t, 201, `"overhead":{"cpu":"10m"}`, `"nodeSelector":{"box":"yes"}`)
}

func TestTheSpecOfAPodChangesOnlyThroughItsSubresources(t *testing.T) {
	const strategic = "Content-Type: application/strategic-merge-patch+json"
	f, pod := serve(t), inDefault+"pods/p"
	f.do("POST", inDefault+"pods", podAsking("p", `"requests":{"cpu":"1"}`, "")).want(t, 201)
	debug, resize := `{"spec":{"ephemeralContainers":[{"name":"look","image":"i"}]}}`, `{"spec":{"containers":[{"name":"c","resources":{"requests":{"cpu":"2"}}}]}}`
	f.do("PATCH", pod, debug, strategic).want(t, 422)
	f.do("PATCH", pod, resize, strategic).want(t, 422)
	f.do("PATCH", pod+"/ephemeralcontainers", debug, strategic).want(t, 200, `"name":"look"`)
	f.do("PATCH", pod+"/ephemeralcontainers", `{"spec":{"ephemeralContainers":null}}`, asMerge).want(t, 422)
	f.do("PATCH", pod+"/resize", resize, strategic).want(t, 200, `"requests":{"cpu":"2"}`)
	f.do("PATCH", pod+"/resize", `{"spec":{"containers":[{"name":"c","image":"other"}]}}`, strategic).want(t, 200, `"containers":[{"image":"i"`)
}

// signingRequest is the value of spec.request.
func signingRequest(user string) string {
	request, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{Subject: pkix.Name{CommonName: user}}, ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	if err != nil {
		panic(err)
	}
	return base64.StdEncoding.EncodeToString(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: request}))
}

func TestASigningRequestIsApprovedOnlyByThoseWhoMayForItsSigner(t *testing.T) {
	const requests, approve = "/apis/certificates.k8s.io/v1/certificatesigningrequests", `{"status":{"conditions":[{"type":"Approved","status":"True"}]}}`
	f := serve(t)
	f.do("POST", requests, `{"metadata":{"name":"r"},"spec":{"username":"root","signerName":"example.org/a","usages":["client auth"],"request":"`+signingRequest("eve")+`"}}`).want(t, 201)
	f.do("PATCH", requests+"/r/status", approve, asMerge).want(t, 422)
	may := func(user, signer string) {
		f.do("POST", rbacPath+"clusterroles", fmt.Sprintf(`{"metadata":{"name":%q},"rules":[{"apiGroups":["certificates.k8s.io"],"verbs":["patch","approve"],
			"resources":["certificatesigningrequests/approval","signers"],"resourceNames":["r",%q]}]}`, user, signer)).want(t, 201)
		f.do("POST", rbacPath+"clusterrolebindings", fmt.Sprintf(`{"metadata":{"name":%q},"roleRef":{"kind":"ClusterRole","name":%[1]q},"subjects":[{"kind":"User","name":%[1]q}]}`, user)).want(t, 201)
	}
	may("eve", "example.org/b")
	may("bob", "example.org/*")
	f.do("PATCH", requests+"/r/approval", approve, asMerge, "Impersonate-User: eve").want(t, 403, "signers")
	if a := f.do("PATCH", requests+"/r/approval", approve, asMerge, "Impersonate-User: bob").want(t, 200, `"type":"Approved"`); strings.Contains(a.body, `"username":"root"`) {
		t.Errorf("the requester has chosen its own name: %s", a.body)
	}
}
