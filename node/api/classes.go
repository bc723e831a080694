package api

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/internal/kube/route/released"
)

// ReplicaHost is a Backend that knows which members can have replicated volumes.
type ReplicaHost interface {
	ReplicaHosts() holonv1.ReplicaHosts
}

const orElse = "if there is no PersistentVolume of it, the claim gets a directory of the node where its first pod runs"

// classReview checks claims and StorageClasses against the classes and the members that the cluster has now. Merges are not
// judged by that, so it is no part of package valid.
type classReview struct {
	cache  *cache.Cache
	hosts  func() holonv1.ReplicaHosts
	errs   field.ErrorList
	advice []string
}

// reviewClasses takes any valid object. asSent is what the client has sent, and old what it replaces, if anything.
func (s *Server) reviewClasses(asSent map[string]any, obj, old runtime.Object) (field.ErrorList, []string) {
	r := classReview{cache: s.config.Cache, hosts: func() holonv1.ReplicaHosts {
		return holonv1.ReplicaHosts{Able: valid.CopiesMax, Members: valid.CopiesMax}
	}}
	if host, ok := s.config.Backend.(ReplicaHost); ok {
		r.hosts = host.ReplicaHosts
	}
	switch obj := obj.(type) {
	case *storagev1.StorageClass:
		was, _ := old.(*storagev1.StorageClass)
		r.class(obj, was)
	case *corev1.PersistentVolumeClaim:
		was, _ := old.(*corev1.PersistentVolumeClaim)
		r.claim(obj, was, nil)
		sent, named, _ := unstructured.NestedString(asSent, "spec", "storageClassName")
		if class := valid.Deref(obj.Spec.StorageClassName); named && sent != class {
			r.advise(field.NewPath("spec", "storageClassName"), "the claim was converted, and keeps the class %s; write that into its manifest", class)
		}
	case *appsv1.StatefulSet:
		if old == nil { // its templates cannot change
			for i := range obj.Spec.VolumeClaimTemplates {
				r.claim(&obj.Spec.VolumeClaimTemplates[i], nil, field.NewPath("spec", "volumeClaimTemplates").Index(i))
			}
		}
	}
	return r.errs, r.advice
}

func (r *classReview) advise(at *field.Path, format string, args ...any) {
	r.advice = append(r.advice, at.String()+": "+fmt.Sprintf(format, args...))
}

// class checks a StorageClass. Its provisioner and parameters cannot change.
func (r *classReview) class(c, old *storagev1.StorageClass) {
	if c.Provisioner != valid.ReplicatedProvisioner {
		if old == nil {
			r.advice = append(r.advice, "a StorageClass is kept but has no effect: "+orElse)
		}
		return
	}
	if len(c.MountOptions) > 0 {
		r.errs = append(r.errs, field.Forbidden(field.NewPath("mountOptions"), "holon chooses how a replicated volume is mounted"))
	}
	if len(c.AllowedTopologies) > 0 {
		r.errs = append(r.errs, field.Forbidden(field.NewPath("allowedTopologies"), "copies go to the nodes that can run the claim's pods; give those a nodeSelector"))
	}
	if old != nil {
		return
	}
	r.errs = append(r.errs, checkParameters(c.Parameters)...)
	if valid.Deref(c.ReclaimPolicy) == corev1.PersistentVolumeReclaimRetain {
		r.advise(field.NewPath("reclaimPolicy"), "Retain has no effect; the claim's annotation %s says how long its data outlives it", valid.KeepDeleted)
	}
	if c.AllowVolumeExpansion != nil && !*c.AllowVolumeExpansion {
		r.advise(field.NewPath("allowVolumeExpansion"), "false has no effect; every claim may grow")
	}
	if name := "storageclass.kubernetes.io/is-default-class"; c.Annotations[name] == "true" {
		r.advise(field.NewPath("metadata", "annotations").Key(name), "has no effect; a claim that names no class is %s", valid.LocalClass)
	}
}

func checkParameters(parameters map[string]string) (errs field.ErrorList) {
	at, known := field.NewPath("parameters"), []string{}
	for _, name := range valid.ReplicaAnnotations {
		known = append(known, strings.TrimPrefix(name, valid.ParameterPrefix))
	}
	for _, name := range slices.Sorted(maps.Keys(parameters)) {
		if name == "history" {
			errs = append(errs, field.Forbidden(at.Key(name), "a replicated volume keeps no history; to go back in time, make backups with 'holon backup to'"))
		} else if !slices.Contains(known, name) {
			errs = append(errs, field.NotSupported(at, name, known))
		}
	}
	_, malformed := valid.ParseReplicaPolicy(withParameters(nil, parameters), at)
	for _, err := range malformed {
		err.Field = strings.Replace(err.Field, valid.ParameterPrefix, "", 1)
	}
	return append(errs, malformed...)
}

// withParameters is the annotations of a claim, once it has taken those parameters of its class that it does not override.
func withParameters(annotations, parameters map[string]string) map[string]string {
	all := map[string]string{}
	for name, text := range parameters {
		all[valid.ParameterPrefix+name] = text
	}
	maps.Copy(all, annotations)
	return all
}

// kindOf reports whether a claim has a replicated volume or will get one, and the parameters that it is yet to take.
func (r *classReview) kindOf(c *corev1.PersistentVolumeClaim) (replicated bool, parameters map[string]string) {
	if c.Spec.VolumeName != "" {
		return state.Replicated(c.Spec.VolumeName), nil
	}
	name := valid.Deref(c.Spec.StorageClassName)
	class, ok := r.cache.Get(cache.Key{Resource: state.StorageClasses, Name: name})
	if !ok {
		return name == valid.ReplicatedClass, nil
	}
	parameters, _, _ = unstructured.NestedStringMap(class.Value(), "parameters")
	return class.Value()["provisioner"] == valid.ReplicatedProvisioner, parameters
}

// claim checks a claim, or a template of one that is at some path.
func (r *classReview) claim(c, old *corev1.PersistentVolumeClaim, at *field.Path) {
	classAt, notesAt := at.Child("spec", "storageClassName"), at.Child("metadata", "annotations")
	var changed []string
	for _, name := range append(slices.Clone(valid.ReplicaAnnotations), valid.ScrubAnnotation) {
		if text, set := c.Annotations[name]; set && (old == nil || old.Annotations[name] != text) {
			changed = append(changed, name)
		}
	}
	replicated, parameters := r.kindOf(c)
	if !replicated {
		if class := valid.Deref(c.Spec.StorageClassName); old == nil && class != "" && class != valid.LocalClass && c.Spec.VolumeName == "" {
			r.advise(classAt, "%s is that of volumes which you write; %s", class, orElse)
		}
		for _, name := range changed {
			r.advise(notesAt.Key(name), "has no effect, because the volume is not replicated; see 'holon volume convert'")
		}
		return
	}
	policy, errs := valid.ParseReplicaPolicy(withParameters(c.Annotations, parameters), notesAt)
	for _, err := range errs {
		err.Detail += ", together with the parameters of its class"
	}
	r.errs = append(r.errs, errs...)
	if size := c.Spec.Resources.Requests.Storage(); size.CmpInt64(state.ReplicatedMost) > 0 {
		most := fmt.Sprintf("a replicated volume has at most %dTi", state.ReplicatedMost>>40)
		r.errs = append(r.errs, field.Invalid(at.Child("spec", "resources", "requests", "storage"), size.String(), most))
	}
	switch {
	case old == nil && len(r.hosts().TooOld) > 0:
		r.errs = append(r.errs, field.Forbidden(classAt, "replicated volumes are not supported by the version of holon on "+
			strings.Join(r.hosts().TooOld, ", ")+"; update it there first, see holon status"))
	case old == nil, slices.ContainsFunc(changed, func(name string) bool { return name != valid.ScrubAnnotation }):
		if text := adviseReplicas(r.hosts(), policy); text != "" {
			r.advise(classAt, "%s", text)
		}
	}
}

// adviseReplicas says what the cluster cannot give a replicated volume; empty if nothing.
func adviseReplicas(h holonv1.ReplicaHosts, p valid.ReplicaPolicy) string {
	const reasonsMax, votersLeast = 3, 3
	why := ""
	if len(h.Unable) > 0 {
		why = " (" + strings.Join(h.Unable[:min(len(h.Unable), reasonsMax)], "; ") + ")"
	}
	switch {
	case h.Able == 0:
		return "no node can have a replicated volume, so the claim's pods will wait" + why
	case h.Able < p.MinCopies:
		return fmt.Sprintf("each write needs %d copies, and the cluster has nodes for %d, so writes will wait%s", p.MinCopies, h.Able, why)
	case h.Able < p.Copies:
		return fmt.Sprintf("the volume gets %d of its %d copies until more nodes can have one%s", h.Able, p.Copies, why)
	case h.Members < votersLeast && p.Copies > 1 && p.Failover != valid.FailoverManual:
		return "with two members, a copy takes over only after 'holon volume promote'; for that to happen by itself, " +
			"add a third node, or a witness with 'holon up --witness --join TOKEN'"
	}
	return ""
}

// mayRestoreInto refuses a new claim that names a backup which its creator may not read. A dataSource needs no
// check: its VolumeSnapshot is in the claim's namespace, and of a claim there.
func (s *Server) mayRestoreInto(ctx context.Context, obj runtime.Object) error {
	claim, isClaim := obj.(*corev1.PersistentVolumeClaim)
	if !isClaim || claim.Annotations[state.RestoreFrom] == "" {
		return nil
	}
	restorer, ok := s.config.Backend.(Restorer)
	if !ok {
		return apierrors.NewBadRequest("this node cannot restore backups")
	}
	_, err := released.ReadableBackup(ctx, s.own.server, restorer, claim.Annotations[state.RestoreFrom])
	return err
}
