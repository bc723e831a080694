package restore

import (
	"encoding/base64"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/api/holonv1"
)

// Nodes fill volumes from a BackupTarget, so a restore from a URL begins by creating one. It is suspended until
// all objects are back: a backup of half of them would otherwise be the newest one.

// planTarget returns the name of the BackupTarget for a URL, and the steps that create it. existing is the one that
// has this URL and password already, if any. If a whole cluster comes back, so does the target that it had at
// that place, which then leaves the saved objects.
func (p *planner) planTarget(access holonv1.BackupAccess, existing string) (name string, plan holonv1.Recovery) {
	target, secret := p.takeSavedTarget(access)
	if existing != "" {
		if now := p.present(state.MakeKey(state.BackupTargets, "", existing)); now != nil && p.request.Namespace == "" && now.GetLabels()[holonv1.RestoringLabel] != "" {
			plan.Resume = existing
		}
		return existing, plan
	}
	spare := fmt.Sprintf("restored-%.8s", p.cluster)
	suspended := true
	if target == nil {
		target = manifest(state.MakeKey(state.BackupTargets, "", spare), map[string]any{"spec": map[string]any{}})
		plan.Notes = append(plan.Notes, "the volumes are read through the BackupTarget "+spare+", which makes no backups; delete it when they are back")
	} else {
		suspended, _, _ = unstructured.NestedBool(target.Object, "spec", "suspend")
	}
	target.SetName(p.freeName(state.BackupTargets, "", target.GetName(), spare, func(*unstructured.Unstructured) bool { return false }))
	if secret == nil {
		secret = manifest(state.MakeKey(state.Secrets, defaults.ClusterRecord, spare), map[string]any{})
	}
	// An interrupted restore may have left the Secret. Any other of that name is somebody else's.
	secret.SetName(p.freeName(state.Secrets, secret.GetNamespace(), secret.GetName(), spare, func(now *unstructured.Unstructured) bool {
		return now.GetLabels()[holonv1.RestoringLabel] == p.cluster
	}))
	data := map[string]any{}
	for key, value := range access.Secret {
		data[key] = base64.StdEncoding.EncodeToString(value)
	}
	secret.Object["data"] = data
	_ = unstructured.SetNestedField(secret.Object, p.cluster, "metadata", "labels", holonv1.RestoringLabel)

	spec, _ := target.Object["spec"].(map[string]any)
	spec["url"], spec["suspend"] = access.URL, true
	spec["secretRef"] = map[string]any{"namespace": secret.GetNamespace(), "name": secret.GetName()}
	if delete(spec, "hostKey"); access.HostKey != "" {
		spec["hostKey"] = access.HostKey
	}
	if !suspended {
		_ = unstructured.SetNestedField(target.Object, p.cluster, "metadata", "labels", holonv1.RestoringLabel)
		plan.Resume = target.GetName()
	}
	home := state.MakeKey(state.Namespaces, "", secret.GetNamespace())
	if i := p.indexOf(home); i >= 0 && p.present(home) == nil {
		plan.Steps = append(plan.Steps, holonv1.RecoveryStep{Object: p.take(i).Object, Write: true, Vital: true})
	}
	plan.Steps = append(plan.Steps,
		holonv1.RecoveryStep{Object: secret.Object, Write: true, Vital: true}, holonv1.RecoveryStep{Object: target.Object, Write: true, Vital: true})
	return target.GetName(), plan
}

// takeSavedTarget finds the target of a place among the saved objects, and its Secret. The URL may have
// changed, as when a directory is on a node of another name, but the password cannot.
func (p *planner) takeSavedTarget(access holonv1.BackupAccess) (target, secret *unstructured.Unstructured) {
	var targetKey, secretKey state.Key
	for _, o := range p.saved.objects {
		var t state.BackupTarget
		if o.key.Resource() != state.BackupTargets || state.Convert(o.Object, &t) != nil {
			continue
		}
		ref := state.MakeKey(state.Secrets, t.Spec.SecretRef.Namespace, t.Spec.SecretRef.Name)
		i := p.indexOf(ref)
		if i < 0 {
			continue
		}
		text, _, _ := unstructured.NestedString(p.saved.objects[i].Object, "data", state.BackupPassword)
		password, _ := base64.StdEncoding.DecodeString(text)
		if t.Spec.URL == access.URL || targetKey == "" && samePassword(password, access) {
			targetKey, secretKey = o.key, ref
		}
	}
	if targetKey == "" {
		return nil, nil
	}
	target = p.take(p.indexOf(targetKey))
	if p.sharedSecret(secretKey) {
		return target, nil
	}
	return target, p.take(p.indexOf(secretKey))
}

// sharedSecret reports whether another target needs the credentials in a Secret.
func (p *planner) sharedSecret(key state.Key) bool {
	return slices.ContainsFunc(p.saved.objects, func(o savedObject) bool {
		ref, _, _ := unstructured.NestedStringMap(o.Object, "spec", "secretRef")
		return o.key.Resource() == state.BackupTargets && state.MakeKey(state.Secrets, ref["namespace"], ref["name"]) == key
	})
}

// freeName is name, or else spare with a number if need be, whichever no object of today has that is not ours.
func (p *planner) freeName(resource, namespace, name, spare string, ours func(*unstructured.Unstructured) bool) string {
	for n := 1; ; n++ {
		if now := p.present(state.MakeKey(resource, namespace, name)); now == nil || ours(now) {
			return name
		}
		if name = spare; n > 1 {
			name = fmt.Sprintf("%s-%d", spare, n)
		}
	}
}

func (p *planner) indexOf(key state.Key) int {
	return slices.IndexFunc(p.saved.objects, func(o savedObject) bool { return o.key == key })
}

func (p *planner) take(i int) *unstructured.Unstructured {
	o := p.saved.objects[i].Unstructured
	p.saved.objects = slices.Delete(p.saved.objects, i, i+1)
	return o
}
