package real

import (
	"fmt"
	"os"
	"path/filepath"
)

func flux(s *site, made string) {
	s.install("testdata/operators/flux-system.yaml")
	for _, name := range []string{"source-controller", "kustomize-controller", "helm-controller"} {
		s.load(name, "/bin/"+name, nobody)
		s.installKustomized(made + "/modules/" + name + "/config/crd")
		s.installKustomized(made+"/modules/"+name+"/config/manager", `image: \S+`, "image: localhost/"+name+":test", `(?m)^metadata:`, "metadata:\n  namespace: flux-system")
	}

	// The visitor serves a git repository and a Helm repository.
	www := filepath.Join(s.dir, "www")
	s.check(os.CopyFS(www, os.DirFS("testdata/operators/flux")))
	publish := func(what, script string) {
		s.t.Helper()
		s.script(s.visitor, what, "export HOME="+s.dir+"; cd "+www+"/shop; "+script+"\ngit add -A; git -c user.name=test -c user.email=test@localhost commit -qm '"+what+"'")
	}
	address := fmt.Sprintf("%s:8000", s.visitor.Address())
	s.asAdmin("package the chart", "cd "+www+"; helm package till; helm repo index .")
	publish("open the shop", `git init -qb main; sed -i s/SERVER/`+address+`/ till.yaml
		mkdir ../cgi-bin; printf '#!/bin/sh\nGIT_PROJECT_ROOT=%s GIT_HTTP_EXPORT_ALL=1 exec git http-backend\n' `+www+` >../cgi-bin/git; chmod +x ../cgi-bin/git
		busybox httpd -p `+address+` -h `+www+` </dev/null >/dev/null 2>&1`)
	s.install("testdata/operators/flux.yaml", "SERVER", address)

	// Both wait for their workloads before they say that they are ready.
	const ready = `.status.conditions[?(@.type=="Ready")].message`
	s.shows("kustomization/shop", ready, "Applied revision")
	s.shows("helmrelease/till", ready, "install succeeded")
	s.shows("configmap/offer", ".data.today", "apples")

	publish("grow", `sed -i 's/replicas: 1/replicas: 2/' window.yaml till.yaml; sed -i /offer.yaml/d kustomization.yaml`)
	s.shows("deployment/window", ".status.availableReplicas", "2")
	s.shows("helmrelease/till", ready, "upgrade succeeded")
	s.shows("deployment/till", ".status.availableReplicas", "2")
	s.until("what has left git is pruned", "not found", failure(holon(s.nodes[2], "get", "configmap/offer")))

	// Neither may have taken holon's defaults for drift.
	for _, name := range []string{"deployment/window", "deployment/till"} {
		if generation := s.run(s.nodes[2], "get", name, "-o", "jsonpath={.metadata.generation}"); generation != "2" {
			s.t.Errorf("%s is at generation %s after one change", name, generation)
		}
		s.run(s.nodes[2], "scale", name, "--replicas", "0")
		s.shows(name, ".spec.replicas", "2")
	}

	s.run(s.nodes[1], "delete", "kustomization/shop")
	for _, name := range []string{"deployment/window", "helmrelease/till", "deployment/till"} {
		s.until(name+" goes with the kustomization", "not found", failure(holon(s.nodes[2], "get", name)))
	}
}
