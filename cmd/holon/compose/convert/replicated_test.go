package convert

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func TestUpLeavesAConversionToTheUser(t *testing.T) {
	const file = `
services: {app: {image: app, volumes: ["data:/data"]}}
volumes: {data: {x-holon: {%s}}}`
	s := newSite(t)
	up := func(settings, replaced, says string) {
		t.Helper()
		if got, notes := s.up(fmt.Sprintf(file, settings)); got != replaced || !strings.Contains(notes, says) || says == "" && notes != "" {
			t.Fatalf("with {%s}: replaced %q, want %q; notes: %s", settings, got, replaced, notes)
		}
	}
	claim := func() *unstructured.Unstructured { return s.Cluster.find("PersistentVolumeClaim", "data") }
	bind := func(class, volume string) {
		claim().SetAnnotations(map[string]string{"volume.kubernetes.io/selected-node": "n1"})
		_ = unstructured.SetNestedField(claim().Object, class, "spec", "storageClassName")
		_ = unstructured.SetNestedField(claim().Object, "pvc-5b1c2a9e-1f0a-4d5e-9c43-0a1b2c3d4e5f"+volume, "spec", "volumeName")
	}
	up("", "app", "")
	up("class: replicated", "refused", "holon delete pvc -n shop data")
	bind("local", "")
	up("class: replicated, size: 5Gi", "refused", "holon volume convert shop/data replicated --size 5Gi")
	bind("replicated", "-2-at-01020304")
	up("class: replicated, size: 5Gi", "", "")
	up("class: replicated, size: 2Gi", "", "the volume has 5Gi, and cannot shrink")
	up("", "", "it stays replicated")
	if size := sizeOf(claim()); classOf(claim()) != "replicated" || size.String() != "5Gi" {
		t.Errorf("the claim asks for %s of the class %s", &size, classOf(claim()))
	}
	bind("replicated", "-2-at-01020304")
	up("class: replicated, size: 5Ti", "", "")
	bind("replicated", "-2-at-01020304")
	_ = unstructured.SetNestedField(claim().Object, "5Gi", "status", "capacity", "storage")
	up("class: replicated, size: 6Gi", "", "")
	if size := sizeOf(claim()); size.String() != "6Gi" {
		t.Errorf("a size that was never reached stays at %s", &size)
	}
	bind("replicated", "-2-at-01020304")
	up("class: local", "refused", "holon volume convert shop/data local")
}
