package upstream

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
	admissionregistration "k8s.io/kubernetes/pkg/apis/admissionregistration/v1"
	apps "k8s.io/kubernetes/pkg/apis/apps/v1"
	autoscaling "k8s.io/kubernetes/pkg/apis/autoscaling/v2"
	batch "k8s.io/kubernetes/pkg/apis/batch/v1"
	core "k8s.io/kubernetes/pkg/apis/core/v1"
	discovery "k8s.io/kubernetes/pkg/apis/discovery/v1"
	networking "k8s.io/kubernetes/pkg/apis/networking/v1"
	rbac "k8s.io/kubernetes/pkg/apis/rbac/v1"
	scheduling "k8s.io/kubernetes/pkg/apis/scheduling/v1"
	storage "k8s.io/kubernetes/pkg/apis/storage/v1"
	"sigs.k8s.io/randfill"

	"holon/crdt/state"
)

// otherDefaults are the fields for which holon means to fill in something else than kube-apiserver, or nothing.
var otherDefaults = []struct{ field, why string }{
	{`.*\.(azureDisk|iscsi|rbd|scaleIO|volumes\.image|volumes\.ephemeral|fileKeyRef)\..*`, "These are refused."},
	{`.*\.(limits|requests|overhead|capacity|hard|default|defaultRequest|max|min|maxLimitRequestRatio)\.\*`,
		"Amounts below 1m are not rounded up. Rounding now would replace the pods of templates that are stored."},
	{`.*\.status\.phase`, "Statuses are derived."},
	{`Secret\.(data.*|stringData)`, "Kubernetes also moves stringData into data, in a later step."},
	{`PersistentVolumeClaim\.spec\.storageClassName`, "Kubernetes also fills in the default class, in admission."},
	{`Service\.spec\.(allocateLoadBalancerNodePorts|(in|ex)ternalTrafficPolicy|sessionAffinity.*)`, "These are shown, and not stored: the type may change in a merge."},
	{`CronJob\.spec\.jobTemplate\.spec\.(backoffLimit|completionMode|completions|parallelism|podReplacementPolicy|suspend)`,
		"The Jobs of a CronJob pass no API, so its template has their defaults."},
	{`Job\.spec\.backoffLimit`, "Every attempt is stored, so they have a bound."},
	{`Job\.spec\.(manualSelector|podReplacementPolicy)`, "Only one value of each is supported."},
	{`ReplicaSet\.metadata\.labels`, "Released versions give it its template's labels, and programs may select by them."},
	{`StatefulSet\.spec\.updateStrategy\.rollingUpdate`, "It is also filled in if only the type was given, with the values that apply then."},
}

// words are what generated texts are drawn from: those on which some default depends, and one that means nothing.
var words = []string{
	"", "", "x", "ClusterIP", "NodePort", "LoadBalancer", "ExternalName", "ClientIP", "None",
	"RollingUpdate", "Recreate", "OnDelete", "Indexed", "Container", "Pod", "User", "Group", "ServiceAccount", "cpu", "memory",
}

var images = []string{"nginx", "nginx:1", "nginx:latest", "localhost:5000/nginx", "nginx@sha256:" + strings.Repeat("a", 64)}

func generator(seed int64) *randfill.Filler {
	return randfill.NewWithSeed(seed).NilChance(0.4).NumElements(1, 2).MaxDepth(30).Funcs(
		func(*metav1.TypeMeta, randfill.Continue) {},
		func(m *metav1.ObjectMeta, c randfill.Continue) { m.Name = "x"; c.Fill(&m.Labels) },
		func(*metav1.Time, randfill.Continue) {},
		func(*metav1.MicroTime, randfill.Continue) {},
		func(*runtime.RawExtension, randfill.Continue) {},
		func(q *resource.Quantity, c randfill.Continue) {
			*q = resource.MustParse([]string{"1", "100m", "0.0001", "1Gi"}[c.Intn(4)])
		},
		func(v *intstr.IntOrString, c randfill.Continue) {
			*v = []intstr.IntOrString{intstr.FromInt32(0), intstr.FromInt32(8), intstr.FromString(""), intstr.FromString("x")}[c.Intn(4)]
		},
	)
}

// tame makes half of the texts and numbers empty, where a default may apply, and the texts meaningful.
func tame(v reflect.Value, draw func(int) int) {
	switch v.Interface().(type) {
	case resource.Quantity, intstr.IntOrString, metav1.TypeMeta, metav1.ObjectMeta, metav1.Time, metav1.MicroTime:
		return
	}
	switch v.Kind() {
	case reflect.String:
		v.SetString([]string{"", words[draw(len(words))]}[draw(2)])
	case reflect.Int32, reflect.Int64:
		v.SetInt(int64(draw(2) * (1 + draw(9))))
	case reflect.Pointer:
		if !v.IsNil() {
			tame(v.Elem(), draw)
		}
	case reflect.Slice:
		for i := range v.Len() {
			tame(v.Index(i), draw)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if name := v.Type().Field(i).Name; name == "Status" && v.Field(i).Kind() == reflect.Struct {
				v.Field(i).SetZero() // which clients do not write
			} else if name == "Image" && v.Field(i).Kind() == reflect.String {
				v.Field(i).SetString(images[draw(len(images))])
			} else if v.Field(i).CanSet() {
				tame(v.Field(i), draw)
			}
		}
	default:
	}
}

// differ notes an example for each field in which two JSON values differ. The keys of maps of quantities or labels are left out.
func differ(at string, want, got any, found map[string]string) {
	wanted, isMap := want.(map[string]any)
	has, alsoMap := got.(map[string]any)
	wantedList, isList := want.([]any)
	hasList, _ := got.([]any)
	switch {
	case reflect.DeepEqual(want, got):
	case isMap && alsoMap:
		for _, key := range slices.Concat(slices.Collect(maps.Keys(wanted)), slices.Collect(maps.Keys(has))) {
			name := key
			if !fieldName.MatchString(key) {
				name = "*"
			}
			differ(at+"."+name, wanted[key], has[key], found)
		}
	case isList && len(wantedList) == len(hasList):
		for i := range wantedList {
			differ(at, wantedList[i], hasList[i], found)
		}
	default:
		found[at] = fmt.Sprintf("%.80s with Kubernetes, and %.80s here", fmt.Sprint(want), fmt.Sprint(got))
	}
}

var fieldName = regexp.MustCompile(`^[a-z][a-zA-Z0-9]{2,}$`)

func asJSON(t *testing.T, obj any) (value any) {
	text, err := json.Marshal(obj)
	if err == nil {
		err = json.Unmarshal(text, &value)
	}
	if err != nil {
		t.Fatal(err)
	}
	return value
}

// Generated objects need not be valid, since kube-apiserver's own functions are called without the server.
func TestDefaultsAreThoseOfKubernetes(t *testing.T) {
	theirs := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{
		admissionregistration.RegisterDefaults, apps.RegisterDefaults, autoscaling.RegisterDefaults, batch.RegisterDefaults, core.RegisterDefaults,
		discovery.RegisterDefaults, networking.RegisterDefaults, rbac.RegisterDefaults, scheduling.RegisterDefaults, storage.RegisterDefaults,
	} {
		if err := add(theirs); err != nil {
			t.Fatal(err)
		}
	}
	const objectsOfEachKind = 40
	found, tried := map[string]string{}, 0
	for kind := range state.Builtin().All() {
		if kind.Rules.New == nil || kind.Resource == state.Definitions { // those get the library's own
			continue
		}
		tried++
		for seed := range int64(objectsOfEachKind) {
			ours := kind.Rules.New()
			generator(seed).Fill(ours)
			tame(reflect.ValueOf(ours), rand.New(rand.NewPCG(uint64(seed), 0)).IntN)
			want := ours.DeepCopyObject()
			if theirs.Default(want); kind.Rules.Default != nil {
				kind.Rules.Default(ours)
			}
			differ(kind.Kind, asJSON(t, want), asJSON(t, ours), found)
		}
	}
	if tried < 30 {
		t.Errorf("only %d kinds were tried", tried)
	}
	for _, other := range otherDefaults {
		before := len(found)
		pattern := regexp.MustCompile("^(?:" + other.field + ")$")
		if maps.DeleteFunc(found, func(field, _ string) bool { return pattern.MatchString(field) }); len(found) == before {
			t.Errorf("nothing differs at %s any more; take it off the list", other.field)
		}
	}
	for _, field := range slices.Sorted(maps.Keys(found)) {
		t.Errorf("%s: %s", field, found[field])
	}
}
