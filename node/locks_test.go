package node

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"holon/crdt/state/defaults"
	"holon/node/api/cache"
	"holon/p2p"
)

const (
	inDefault    = "/api/v1/namespaces/default/"
	problemsPath = "/apis/holon.dev/v1/status"
)

// threeNodes is a calm cluster, with a client of each node.
type threeNodes struct {
	*cluster
	api []adminClient
}

func withThreeNodes(t *testing.T, play func(s threeNodes)) {
	synctest.Test(t, func(t *testing.T) {
		s := threeNodes{cluster: newCluster(t, 3)}
		defer s.close()
		for _, m := range s.nodes {
			client, stop := m.runAPI()
			defer stop()
			s.api = append(s.api, client)
		}
		s.rest()
		play(s)
	})
}

func (threeNodes) rest() { time.Sleep(20 * time.Second) }

func (s threeNodes) cutOff(node int) {
	for i, other := range s.nodes {
		if i != node {
			s.net.Partition([]p2p.PeerID{s.nodes[node].id.Peer()}, []p2p.PeerID{other.id.Peer()})
		}
	}
}

func (s threeNodes) decline(name defaults.Name) {
	s.api[0].patch("/api/v1/namespaces/kube-system", fmt.Sprintf(`{"metadata": {"annotations": {%q: "declined"}}}`, name.Annotation()))
	s.rest()
}

func (s threeNodes) decode(body string) (value map[string]any) {
	s.t.Helper()
	if err := json.Unmarshal([]byte(body), &value); err != nil {
		s.t.Fatal(err, body)
	}
	return value
}

// renewal is a patch of annotations on the condition that the object is as it was answered.
func (s threeNodes) renewal(answered, annotations string) string {
	return fmt.Sprintf(`{"metadata": {"resourceVersion": %q, "annotations": {%s}}}`, cache.MetaString(s.decode(answered), "resourceVersion"), annotations)
}

func TestOnlyOneSideWritesAKnownLock(t *testing.T) {
	for _, resource := range []string{"configmaps", "endpoints"} {
		withThreeNodes(t, func(s threeNodes) {
			path := inDefault + resource + "/db"
			held := s.api[0].want(http.StatusCreated, "POST "+inDefault+resource, `{"metadata": {"name": "db", "annotations": {"leader": "a", "ttl": "30"}}}`)
			for i := range 3 { // as Patroni does, with the version of the last answer
				held = s.api[0].want(http.StatusOK, "PATCH "+path, s.renewal(held, fmt.Sprintf(`"renewTime": "%d"`, i)), mergePatch)
			}
			s.api[0].want(http.StatusOK, "PATCH "+path, s.renewal(held, `"leader": null, "ttl": null`), mergePatch)
			s.rest()
			s.cutOff(0)
			s.rest()
			// It is released, and nothing that a client sees says that it is a lock.
			s.api[0].says(http.StatusServiceUnavailable, "db is a lock", "PATCH "+path, `{"metadata": {"annotations": {"other": "a"}}}`, mergePatch)
			s.api[1].want(http.StatusOK, "PATCH "+path, s.renewal(s.api[1].shows(path), `"leader": "b", "ttl": "30"`), mergePatch)
			s.api[0].want(http.StatusCreated, "POST "+inDefault+resource, `{"metadata": {"name": "plain"}}`)
			s.net.Heal()
			s.rest()
			s.api[0].shows(inDefault+resource, `"leader":"b"`)
			s.api[0].want(http.StatusOK, "DELETE "+path, "")
			s.api[2].want(http.StatusCreated, "POST "+inDefault+resource, `{"metadata": {"name": "db"}}`)
		})
	}
}

func TestALockThatIsNoneIsToldOf(t *testing.T) {
	withThreeNodes(t, func(s threeNodes) {
		const path, noLock = inDefault + "configmaps/own", "each side of a partition would grant it"
		s.api[0].want(http.StatusCreated, "POST "+inDefault+"configmaps", `{"metadata": {"name": "own"}}`)
		renew := func(warning string) {
			t.Helper()
			time.Sleep(2 * time.Second)
			s.api[0].says(http.StatusOK, warning, "PATCH "+path, s.renewal(s.api[0].shows(path), `"at": "`+time.Now().Format(time.RFC3339)+`"`), mergePatch)
		}
		for range 4 {
			renew("!" + noLock)
		}
		renew("holon annotate -n default configmaps/own holon.dev/lease=majority")
		s.rest()
		s.api[1].shows(problemsPath, "ConfigMap default/own is used as a lock")
		s.api[0].patch(path, `{"metadata": {"annotations": {"holon.dev/lease": "majority"}}}`)
		renew("!" + noLock)
		s.rest()
		s.api[1].says(http.StatusOK, "!used as a lock", "GET "+problemsPath, "")

		s.decline(defaults.MajorityLocks)
		s.api[0].says(http.StatusCreated, "holon defaults adopt majority-locks", "POST "+inDefault+"configmaps",
			`{"metadata": {"name": "db", "annotations": {"leader": "a", "ttl": "30"}}}`)
		s.cutOff(0)
		s.rest()
		s.api[0].patch(inDefault+"configmaps/db", `{"metadata": {"annotations": {"leader": "b"}}}`)
		s.api[0].want(http.StatusServiceUnavailable, "PATCH "+path, `{"data": {"a": "b"}}`, mergePatch)
	})
}
