// Package clients proves holon with clients in other languages, and with a controller, as
// their authors write them: Debian's python3-kubernetes, @kubernetes/client-node and
// sigs.k8s.io/controller-runtime, unchanged. It also records what clients on several nodes
// are told when they race for one object, and has porcupine check those histories.
package clients
