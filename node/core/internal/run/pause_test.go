package run

import (
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/parttest"
	"holon/runtime"
)

func TestAPausedPodIsNeitherProbedNorStopped(t *testing.T) {
	n, rn := newRunner(t, 1)
	data := parttest.Key(state.Claims, "data")
	n.Apply(data, "spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}")
	rn.storage.Observe([]string{rn.storage.Locate(data).Claim.NextVolume()})
	w := n.Workload(state.Deployments, "db", 1, `spec: {template: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}],
  containers: [{name: main, image: app, livenessProbe: {exec: {command: [ok]}, periodSeconds: 1, failureThreshold: 1}}]}}}`)
	ensure := orders(t, n, rn, 0, Ensure)[0]
	pod := running(ensure)
	pod.Claims = runtime.ClaimsOf(ensure.Spec.Volumes)
	rn.Observe([]runtime.Status{pod})
	rn.Ordered(ensure, nil)
	n.Settle(time.Second)
	underWay, claim := rn.Take().Probes, rn.storage.Locate(data).Claim
	if writers := rn.Writers(claim); len(underWay) != 1 || len(writers) != 1 || !writers[0].Alive || !writers[0].Stays {
		t.Fatalf("probes %+v, writers %+v", underWay, writers)
	}

	// An attempt that the freeze has held up fails only after the thaw.
	rn.Pause(claim)
	n.Settle(time.Second)
	rn.Unpause()
	rn.Probed(&underWay[0], false, false, "timed out")
	rn.Pause(claim)
	n.Settle(5 * time.Second)
	if out := rn.Take(); len(out.Probes)+len(out.Orders) > 0 || n.Facts("Unhealthy") > 0 {
		t.Fatalf("a paused pod gets %+v, and is unhealthy %d times", out, n.Facts("Unhealthy"))
	}
	rn.Unpause()
	if n.Settle(time.Second); len(rn.Take().Probes) != 1 {
		t.Error("probes do not go on")
	}

	rn.Pause(claim)
	n.Delete(w.Key)
	orders(t, n, rn, time.Second)
	rn.Unpause()
	orders(t, n, rn, 0, Stop)
}

func TestAPodThatBorrowsAVolumeIsAWriter(t *testing.T) {
	n, rn := newRunner(t, 1)
	claim := &state.Claim{Binding: state.Binding{Volume: "pvc-00000000-0000-4000-8000-000000000001"}}
	n.Workload(state.Deployments, "other", 1)
	n.Workload(state.Deployments, "guest", 1, "spec: {template: {spec: {volumes: [{name: v, hostPath: {path: /volumes/"+claim.Volume+"/sub}}]}}}")
	n.Settle(0)
	if writers := rn.Writers(claim); len(writers) != 1 || !writers[0].Borrows {
		t.Errorf("writers %+v, want one that borrows", writers)
	}
}

func TestAPodThatSharesAClaimsDirectoryIsPausedWithIt(t *testing.T) {
	n, rn := newRunner(t, 1)
	n.Readers[state.Volumes] = rn.storage.ReadVolume
	data := parttest.Key(state.Claims, "data")
	n.Apply(state.MakeKey(state.Volumes, "", "disk"), "spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, storageClassName: manual, hostPath: {path: /srv/data}}")
	n.Apply(data, "spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, storageClassName: manual, volumeName: disk}")
	w := n.Workload(state.Deployments, "guest", 1, `spec: {template: {spec: {volumes: [{name: v, hostPath: {path: /srv/data/sub}}],
  containers: [{name: main, image: app, livenessProbe: {exec: {command: [ok]}, periodSeconds: 1}}]}}}`)
	ensure := orders(t, n, rn, 0, Ensure)[0]
	rn.Observe([]runtime.Status{running(ensure)})
	rn.Ordered(ensure, nil)
	claim := &state.Claim{Key: data, Binding: state.Binding{Volume: "disk"}}
	if writers := rn.Writers(claim); len(writers) != 1 {
		t.Fatalf("writers %+v, want the guest", writers)
	}
	rn.Pause(claim)
	n.Settle(5 * time.Second)
	n.Delete(w.Key)
	n.Settle(time.Second)
	if out := rn.Take(); len(out.Probes)+len(out.Orders) > 0 {
		t.Fatalf("a frozen pod gets %d probes and %d orders", len(out.Probes), len(out.Orders))
	}
	rn.Unpause()
	orders(t, n, rn, 0, Stop)
}
