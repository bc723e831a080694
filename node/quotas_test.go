package node

import (
	"net/http"
	"strings"
	"testing"

	"holon/crdt/state/defaults"
)

func (s threeNodes) limit(hard string) {
	s.api[0].want(http.StatusCreated, "POST "+inDefault+"resourcequotas", `{"metadata": {"name": "q"}, "spec": {"hard": {`+hard+`}}}`)
}

func TestAWorkloadThatIsScaledUpAgainNeedsQuotaAgain(t *testing.T) {
	withThreeNodes(t, func(s threeNodes) {
		c := s.api[0]
		c.want(http.StatusCreated, "POST "+deploymentsPath, workloadWith("blue", 2, templateWith("", "")))
		s.wantPods(0, 2, 1)
		c.patch(deploymentsPath+"/blue/scale", `{"spec": {"replicas": 0}}`)
		s.limit(`"pods": "2"`)
		c.want(http.StatusCreated, "POST "+deploymentsPath, workloadWith("green", 2, templateWith("", "")))
		s.wantPods(0, 2, 1)
		c.patch(deploymentsPath+"/blue/scale", `{"spec": {"replicas": 2}}`)
		s.wantPods(0, 2, 1)
		c.shows(deploymentsPath+"/blue", "exceeded quota")
		c.patch(deploymentsPath+"/green/scale", `{"spec": {"replicas": 0}}`)
		s.wantPods(0, 2, 1)
		c.shows(deploymentsPath+"/blue", `"readyReplicas":2`)
	})
}

func TestARolloutGoesOnlyAsFarAsTheQuota(t *testing.T) {
	withThreeNodes(t, func(s threeNodes) {
		c := s.api[0]
		asking := func(memory string) string {
			return strings.Replace(templateWith("", ""), `"image"`, `"resources": {"requests": {"memory": "`+memory+`"}}, "image"`, 1)
		}
		s.limit(`"requests.memory": "4Mi"`)
		c.want(http.StatusCreated, "POST "+deploymentsPath, workloadWith("web", 3, asking("1Mi")))
		s.wantPods(0, 3, 1)
		c.patch(deploymentsPath+"/web", `{"spec": {"template": `+asking("2Mi")+`}}`)
		s.wantPods(0, 3, 1)
		c.shows(deploymentsPath+"/web", `"updatedReplicas":1`, "exceeded quota")
		s.decline(defaults.StrictQuotas)
		s.wantPods(0, 3, 1)
		c.shows(deploymentsPath+"/web", `"updatedReplicas":3`)
	})
}

func TestTheClaimsOfAStatefulSetNeedQuota(t *testing.T) {
	withThreeNodes(t, func(s threeNodes) {
		const sets = "/apis/apps/v1/namespaces/default/statefulsets"
		unplaceable := templateWith("", `"nodeSelector": {"has": "volumes"},`) // the test's runtime has none
		s.limit(`"requests.storage": "2Gi"`)
		s.api[0].want(http.StatusCreated, "POST "+sets, strings.Replace(workloadWith("db", 3, unplaceable), `"replicas"`, `"volumeClaimTemplates": [
			{"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}], "replicas"`, 1))
		s.rest()
		s.api[0].shows(inDefault+"persistentvolumeclaims", "data-db-1")
		s.api[0].says(http.StatusOK, "!data-db-2", "GET "+inDefault+"persistentvolumeclaims", "")
		s.api[0].shows(sets+"/db", "exceeded quota")
	})
}
