package fields

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	storagev1 "k8s.io/api/storage/v1"
)

// wishes finds the numbers and switches without effect here whose zero a client can send, and that do not pass as harmless.
func wishes(t reflect.Type, path string, table Table, found map[string]bool) {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		if t.Kind() == reflect.Slice {
			path += "[]"
		}
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct {
		return
	}
	for f := range t.Fields() {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		at := strings.Trim(path+"."+name, ".")
		rule, plain := table[at], f.Type
		if plain.Kind() == reflect.Pointer {
			plain, options = plain.Elem(), ""
		}
		switch {
		case name == "" || rule.handling == honoured:
			wishes(f.Type, at, table, found)
		case rule.handling != warned && rule.handling != refused || options == "omitempty":
		case slices.Contains([]reflect.Kind{reflect.Bool, reflect.Int32, reflect.Int64}, plain.Kind()) && !rule.isHarmless(reflect.Zero(plain).Interface()):
			found[name] = true
		}
	}
}

// Charts spell out defaults such as hostIPC: false, which must pass in silence. So each zero that does not is named here.
func TestAZeroIsAWishUnlessItIsWhatHappensAnyway(t *testing.T) {
	found := map[string]bool{}
	for _, c := range fieldTables {
		wishes(reflect.TypeOf(c.object), "", c.table, found)
	}
	for object, table := range map[reflect.Type]Table{
		reflect.TypeFor[batchv1.CronJob](): CronJob, reflect.TypeFor[storagev1.StorageClass](): StorageClass, reflect.TypeFor[networkingv1.Ingress](): Ingress,
		reflect.TypeFor[corev1.PersistentVolume](): Volume, reflect.TypeFor[corev1.PersistentVolumeClaim](): Claim,
	} {
		wishes(object, "", table, found)
	}
	want := []string{"hostUsers"}
	if got := slices.Sorted(maps.Keys(found)); !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
