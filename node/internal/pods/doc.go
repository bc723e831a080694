// Package pods carries out the core's orders, hooks and probes on the runtime, and tells the core which pods and volumes the
// runtime has. Below it, session carries logs, exec and port-forward, and devices finds what the host can give to pods. The
// decisions are in plan and run under node/core/internal.
//
// # The life of a pod
//
//  1. Every node computes a plan. The workload's scheduler writes slots and their homes; standbys write only what it leaves
//     undone.
//  2. The home checks its own capacity and ports, then orders Ensure. It may instead refuse with a typed reason, and the
//     scheduler avoids it until it reports that the obstacle is gone. An unexplained refusal backs off for 30 s, doubling
//     each time.
//  3. The runtime creates the pod. Observed is the only source of truth about containers. With init containers, each Ensure
//     starts whichever container is next according to the last observation.
//  4. Within 50 ms, or later in a large cluster, the node sends its status to every live peer. Each derives the same Pod
//     object from the slot, run and status.
//  5. The node restarts an exited container on its own: immediately, then after 10 s, doubling up to 5 min.
//  6. Probes determine readiness, and restart a container that is no longer alive.
//  7. What clients write on a derived pod is its Amendment, which lies over the template. If the pod then no longer fits its
//     workload, a slot of a new, stored Pod takes over the run. Adoption is the same step the other way.
//  8. A run that is no longer wanted continues until its successor is ready elsewhere, and then gets Stop.
//
// # Bounds
//
// The core issues 8 starts at a time, and the shell runs at most [OrdersMax] stops, each on its own goroutine. Up to 64
// probe attempts run at once, each until its timeout. A container has one lifecycle hook at a time, for up to 10 min or the
// grace period. Usage is measured locally every 10 s, and across the cluster every 15 s on a node that runs an autoscaler;
// each takes at most 5 s.
//
// # Invariants
//
// The simulator checks these. "Eventually" means once faults have stopped.
//
//   - Every wanted slot eventually runs exactly once, and no stand-in is assigned before the workload's delay has passed.
//   - No node ever runs more than its allocatable resources. A pod starts only with devices that its node has, and no device
//     serves more pods than it can.
//   - Only the home or a permitted stand-in starts a slot of a StatefulSet or DaemonSet, and not while a reachable member
//     reports running it. Connected nodes overlap for at most 10 s. A first start waits for lower ordinals. A daemon starts
//     on its own node.
//   - Each time that falls due in a settled cluster gets one Job of a CronJob. No time gets two, and none is early by
//     cluster time.
//   - Evictions for memory are necessary, at least 10 s apart, and not reversed under the same pressure. Evicted pods
//     eventually run elsewhere or are Failed.
//   - Nothing scales down while a serving pod's usage is unknown. Replicas eventually match the load.
//   - A template that crashes on start takes down at most maxUnavailable pods.
package pods
