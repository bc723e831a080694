package podspec

import (
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/runtime"
)

// variables adds those of a container, and says which of them are sealed.
func (p *Pod) variables(from *corev1.Container, out *runtime.Container) (sealed []SealedUse, err error) {
	// add appends a variable, and where its value comes from if that is sealed.
	add := func(env runtime.Env, use *SealedUse) {
		if use != nil {
			use.Env, env.Secret = len(out.Env), true
			sealed = append(sealed, *use)
		}
		out.Env = append(out.Env, env)
	}
	for _, source := range from.EnvFrom {
		if source.SecretRef != nil {
			uses, err := p.secretUses(source.SecretRef.Name, source.SecretRef.Optional)
			if err != nil {
				return nil, err
			}
			for _, use := range uses {
				add(runtime.Env{Name: source.Prefix + use.name}, &use.SealedUse)
			}
			continue
		}
		env, err := p.envFrom(&source)
		if err != nil {
			return nil, err
		}
		out.Env = append(out.Env, env...)
	}
	for i := range from.Env {
		if source := from.Env[i].ValueFrom; source != nil && source.SecretKeyRef != nil {
			use, err := p.secretKey(source.SecretKeyRef)
			if err != nil {
				return nil, err
			}
			if use != nil {
				add(runtime.Env{Name: from.Env[i].Name}, use)
			}
			continue
		}
		env, ok, err := p.env(from.Name, &from.Env[i])
		if err != nil {
			return nil, err
		}
		if ok {
			add(env, nil)
		}
	}
	return sealed, nil
}

func (p *Pod) envFrom(source *corev1.EnvFromSource) ([]runtime.Env, error) {
	ref := source.ConfigMapRef
	if ref == nil {
		return nil, nil
	}
	cm, err := p.configMap(ref.Name)
	if err != nil || cm == nil {
		return nil, missing(err, ref.Optional, "configmap %q not found", ref.Name)
	}
	var env []runtime.Env
	for _, key := range slices.Sorted(maps.Keys(cm.Data)) {
		env = append(env, runtime.Env{Name: source.Prefix + key, Value: literal(cm.Data[key])})
	}
	return env, nil
}

// missing turns an absent optional thing into nothing, and an absent required
// one into an error.
func missing(err error, optional *bool, format string, args ...any) error {
	if err != nil || optional != nil && *optional {
		return err
	}
	return fmt.Errorf(format, args...)
}

func (p *Pod) env(container string, from *corev1.EnvVar) (env runtime.Env, ok bool, err error) {
	env = runtime.Env{Name: from.Name, Value: from.Value}
	switch source := from.ValueFrom; {
	case source == nil:
	case source.ConfigMapKeyRef != nil:
		ref := source.ConfigMapKeyRef
		cm, err := p.configMap(ref.Name)
		if err != nil || cm == nil {
			return env, false, missing(err, ref.Optional, "configmap %q not found", ref.Name)
		}
		value, have := cm.Data[ref.Key]
		if !have {
			return env, false, missing(nil, ref.Optional, "configmap %q has no key %q", ref.Name, ref.Key)
		}
		env.Value = literal(value)
	case source.FieldRef != nil:
		return p.downward(env, source.FieldRef.FieldPath)
	case source.ResourceFieldRef != nil:
		if env.Value, err = p.resourceOf(container, source.ResourceFieldRef); err != nil {
			return env, false, fmt.Errorf("variable %s: %w", from.Name, err)
		}
	default:
		return env, false, fmt.Errorf("variable %s: this source is not supported", from.Name)
	}
	return env, true, nil
}

// jobIndex is the variable that tells a container of an Indexed Job which one it is.
func (p *Pod) jobIndex() []runtime.Env {
	if p.Workload.Job == nil || !p.Workload.Job.Indexed {
		return nil
	}
	return []runtime.Env{{Name: "JOB_COMPLETION_INDEX", Value: strconv.FormatInt(int64(p.Slot.Index), 10)}}
}

// configMap decodes a ConfigMap on demand, or makes the one that each namespace is given;
// nil if there is none.
func (p *Pod) configMap(name string) (*corev1.ConfigMap, error) {
	obj, ok, err := state.DecodeObject(p.Record(state.MakeKey(state.ConfigMaps, p.Workload.Namespace, name)))
	if err == nil && !ok && name == state.RootCA && p.Node.RootCA != "" {
		return &corev1.ConfigMap{Data: map[string]string{state.RootCAKey: p.Node.RootCA}}, nil
	}
	if err != nil || !ok {
		return nil, err
	}
	var cm corev1.ConfigMap
	// binaryData is base64 in JSON; a malformed one is an error here, not later.
	if raw, ok := obj.Value["binaryData"].(map[string]any); ok {
		for key, value := range raw {
			if text, ok := value.(string); ok {
				if _, err := base64.StdEncoding.DecodeString(text); err != nil {
					return nil, fmt.Errorf("configmap %q: binaryData %q is not base64", name, key)
				}
			}
		}
	}
	return &cm, state.Convert(obj.Value, &cm)
}
