package api

import (
	"fmt"
	"strings"
	"testing"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
)

const (
	classesPath = "/apis/storage.k8s.io/v1/storageclasses"
	asPatch     = "Content-Type: application/merge-patch+json"
)

type hostingBackend struct {
	Backend
	hosts holonv1.ReplicaHosts
}

func (b hostingBackend) ReplicaHosts() holonv1.ReplicaHosts { return b.hosts }

func serveHosts(t *testing.T, hosts holonv1.ReplicaHosts) *fixture {
	return serve(t, func(c *Config) { c.Backend = hostingBackend{c.Backend, hosts} })
}

func claimOfClass(class, size, annotations string) string {
	return fmt.Sprintf(`{"apiVersion":"v1","kind":"PersistentVolumeClaim","metadata":{"name":"data","annotations":{%s}},
		"spec":{"accessModes":["ReadWriteOnce"],"storageClassName":%q,"resources":{"requests":{"storage":%q}}}}`, annotations, class, size)
}

func replicatedClass(rest string) string {
	return `{"apiVersion":"storage.k8s.io/v1","kind":"StorageClass","metadata":{"name":"safe"},"provisioner":"holon.dev/replicated",` + rest + `}`
}

func TestClaimsAreCheckedAgainstTheCluster(t *testing.T) {
	three := holonv1.ReplicaHosts{Able: 3, Members: 3}
	for _, c := range []struct {
		hosts                    holonv1.ReplicaHosts
		class, size, annotations string
		code                     int
		says                     string // empty: no warning
	}{
		{three, "replicated", "1Gi", `"holon.dev/copies":"3","holon.dev/stand-in-delay":"2s","holon.dev/scrub":"1"`, 201, ""},
		{three, "safe", "1Gi", "", 201, ""},
		{three, "safe", "1Gi", `"holon.dev/copies":"1"`, 422, "together with the parameters of its class"},
		{three, "replicated", "17Ti", "", 422, "at most 16Ti"},
		{three, "local", "17Ti", "", 201, ""},
		{three, "local", "1Gi", `"holon.dev/copies":"3"`, 201, "has no effect, because the volume is not replicated"},
		{holonv1.ReplicaHosts{TooOld: []string{"n2"}}, "safe", "1Gi", "", 422, "not supported by the version of holon on n2"},
		{holonv1.ReplicaHosts{TooOld: []string{"n2"}}, "local", "1Gi", "", 201, ""},
		{holonv1.ReplicaHosts{Members: 1, Unable: []string{"n1: it does not run as root"}}, "replicated", "1Gi", "", 201, "will wait (n1: it does not run as root)"},
		{holonv1.ReplicaHosts{Able: 1, Members: 1}, "replicated", "1Gi", "", 201, "1 of its 2 copies"},
		{holonv1.ReplicaHosts{Able: 1, Members: 1}, "safe", "1Gi", "", 201, "writes will wait"},
		{holonv1.ReplicaHosts{Able: 2, Members: 2}, "replicated", "1Gi", "", 201, "only after 'holon volume promote'"},
		{holonv1.ReplicaHosts{Able: 2, Members: 3}, "replicated", "1Gi", "", 201, ""},
	} {
		f := serveHosts(t, c.hosts)
		if a := f.do("POST", classesPath, replicatedClass(`"parameters":{"minCopies":"2"}`)).want(t, 201); a.warnings != "" {
			t.Errorf("the class: %s", a.warnings)
		}
		claim := claimOfClass(c.class, c.size, c.annotations)
		set := `{"apiVersion":"apps/v1","kind":"StatefulSet","metadata":{"name":"db"},"spec":{"selector":{"matchLabels":{"app":"db"}},"volumeClaimTemplates":[` +
			claim + `],"template":{"metadata":{"labels":{"app":"db"}},"spec":{"containers":[{"name":"db","image":"db"}]}}}}`
		for path, body := range map[string]string{claimsPath: claim, "/apis/apps/v1/namespaces/default/statefulsets": set} {
			if a := f.do("POST", path, body).want(t, c.code, c.says); c.says == "" && a.warnings != "" {
				t.Errorf("%+v: %s", c, a.warnings)
			}
		}
	}
}

func TestTheParametersOfAReplicatedClassAreChecked(t *testing.T) {
	f := serve(t)
	for rest, says := range map[string]string{
		`"parameters":{"history":"24h"}`:        "keeps no history",
		`"parameters":{"numberOfReplicas":"3"}`: "stand-in-delay",
		`"parameters":{"copies":"4"}`:           "parameters[copies]",
		`"mountOptions":["noatime"]`:            "holon chooses how",
	} {
		f.do("POST", classesPath, replicatedClass(rest)).want(t, 422, says)
	}
	f.do("POST", classesPath, replicatedClass(`"reclaimPolicy":"Retain"`)).want(t, 201, "Retain has no effect")
	f.do("GET", classesPath+"/replicated", "").want(t, 200, `"provisioner":"holon.dev/replicated"`)
	f.do("DELETE", classesPath+"/replicated", "").want(t, 405, "holon's own")
}

func TestAClassOfAnEarlierReleaseWinsUntilItIsDeleted(t *testing.T) {
	f := serve(t)
	key := cache.Key{Resource: state.StorageClasses, Name: "replicated"}
	stored := cache.Object{Key: key, Token: 7, Source: cache.Decoded{"metadata": map[string]any{"name": key.Name}, "provisioner": "driver.longhorn.io"}}
	check(t, f.cache.Apply([]cache.Object{stored}, nil))
	check(t, f.cache.Give(nil))
	f.do("POST", claimsPath, claimOfClass("replicated", "1Gi", "")).want(t, 201, "the claim gets a directory")
	check(t, f.cache.Apply(nil, []cache.Key{key}))
	f.do("GET", classesPath+"/replicated", "").want(t, 200, `"provisioner":"holon.dev/replicated"`)
}

func TestAConvertedClaimTakesItsOldManifest(t *testing.T) {
	f := serve(t)
	f.do("POST", claimsPath, claimOfClass("replicated", "1Gi", `"holon.dev/converted-from":"local"`)).want(t, 201)
	f.do("PATCH", claimsPath+"/data", `{"spec":{"storageClassName":"local"}}`, asPatch).want(t, 200, `"storageClassName":"replicated"`, "keeps the class replicated")
	f.do("PATCH", claimsPath+"/data", `{"spec":{"storageClassName":"fast"}}`, asPatch).want(t, 422, "immutable")
	if a := f.do("PATCH", claimsPath+"/data", `{"metadata":{"labels":{"a":"b"}}}`, asPatch).want(t, 200); strings.TrimSpace(a.warnings) != "" {
		t.Errorf("warnings: %s", a.warnings)
	}
}
