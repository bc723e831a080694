package openapi

import "k8s.io/apimachinery/pkg/runtime/schema"

// Patch is a place where objects of a kind can be patched.
//
// Deprecated: V2 and V3 take a Place, which describes every operation at a path.
type Patch struct {
	Path string
	Kind schema.GroupVersionKind
}
