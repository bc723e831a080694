package live

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"testing"
)

// soakShopManifest takes the file of acknowledged entries. That is outside the volume, where a host process can write.
const soakShopManifest = `
apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: ledger, namespace: shop}
spec:
  serviceName: ledger
  selector: {matchLabels: {app: ledger}}
  template:
    metadata: {labels: {app: ledger}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: main
        image: none
        command:
        - sh
        - -ec
        - |
          cd $HOLON_POD_DIR/mnt
          while read entry </proc/sys/kernel/random/uuid; do echo $entry >>ledger; sync ledger .; echo $entry >>%s; sleep 0.2; done
        volumeMounts: [{name: data, mountPath: /mnt}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {storageClassName: replicated, accessModes: [ReadWriteOnce], resources: {requests: {storage: 64Mi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: none
        command: [web, -listen, "$(POD_IP):8080"]
        env: [{name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}]
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec: {type: LoadBalancer, selector: {app: web}, ports: [{port: 8085, targetPort: 8080}]}
`

// soakShop is a ledger on a replicated volume and a page behind a floating address. Both have to be whole after each fault.
type soakShop struct {
	fleet     *fleet
	acked     string // a file
	address   string
	entries   int
	primary   string
	failovers int
}

func openShop(f *fleet) *soakShop {
	own := netip.MustParseAddr(f.on("n1", "get", "node", "n1", "-o", "jsonpath={.status.addresses[0].address}")).As4()
	s := &soakShop{fleet: f, acked: f.at("acked"), address: netip.AddrFrom4([4]byte{own[0], own[1], 200, 1}).String()}
	f.on("n1", "address", "add", s.address)
	f.apply("n1", fmt.Sprintf(soakShopManifest, s.acked))
	s.judge("at first")
	return s
}

// judge reports whether the volume has another primary than the last time.
func (s *soakShop) judge(when string) (failedOver bool) {
	f := s.fleet
	f.await("the page at the floating address "+when, func() error {
		_, err := get(s.address + ":8085")
		return err
	})
	f.await("the volume's copy "+when, func() error { return says(f.ask("n1", "volume", "ls"), "primary, healthy 2/2") })
	f.await("new entries in the ledger "+when, s.audit)

	primary := f.on("n1", "get", "pod", "ledger-0", "-n", "shop", "-o", "jsonpath={.spec.nodeName}")
	if failedOver = s.primary != "" && primary != s.primary; failedOver {
		s.failovers++
	}
	s.primary = primary
	return failedOver
}

// audit returns an error for what may still come right. A lost entry fails the test at once.
func (s *soakShop) audit() error {
	acked, err := os.ReadFile(s.acked) // first, so that the ledger is the newer one
	if err != nil {
		return err
	}
	r := s.fleet.ask("n1", "exec", "-n", "shop", "ledger-0", "--", "sh", "-c", "cat $HOLON_POD_DIR/mnt/ledger")
	if r.code != 0 {
		return errors.New(r.err)
	}
	if lost := lostEntries(string(acked), r.out); len(lost) > 0 {
		s.fleet.t.Fatalf("VIOLATION: the ledger lacks %d acknowledged entries, first %s", len(lost), lost[0])
	}
	entries := strings.Count(string(acked), "\n")
	if entries == s.entries {
		return fmt.Errorf("it stays at %d", entries)
	}
	s.entries = entries
	return nil
}

// lostEntries expects the entries in their order. What a fault has left of an unacknowledged append may stand between them.
func lostEntries(acked, ledger string) (lost []string) {
	for _, entry := range strings.Fields(acked) {
		_, rest, found := strings.Cut(ledger, entry+"\n")
		if !found {
			lost, rest = append(lost, entry), ledger
		}
		ledger = rest
	}
	return lost
}

func TestOnlyAMissingEntryIsLost(t *testing.T) {
	for ledger, want := range map[string]string{"a1\nb2\nc3\n": "", "a1\nx9\n\x00\x00b2\nc3\nd4\n": "", "a1\nc3\n": "b2", "a1\nb2\nc": "c3"} {
		if got := strings.Join(lostEntries("a1\nb2\nc3\n", ledger), " "); got != want {
			t.Errorf("%q lacks %q, want %q", ledger, got, want)
		}
	}
}
