// Package upstream holds holon's authorization and node affinity against the code of Kubernetes, in the version that go.mod
// names. Linking that code would make holon much larger.
//
// Admission's matching and the three-way merge are internal to their trees, and their oracles are in modules that holon has
// anyway. So each has an upstream_test.go beside it: in node/internal/kube/admission and in cmd/holon/internal/manifests.
package upstream
