// Package upstream holds holon's authorization against the code of Kubernetes, in the version
// that go.mod names. Linking that code would make holon much larger.
package upstream
