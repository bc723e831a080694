package restore

import (
	"errors"
	"fmt"
	"io"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/crdt"
	"holon/crdt/snapshot"
	"holon/crdt/state"
	"holon/node/internal/keys"
)

// saved is what a backup of the objects holds of one namespace, or of the whole cluster.
type saved struct {
	objects []savedObject
	nodes   map[string]map[string]string // their labels, by name
	// snapshots are the backups that VolumeSnapshots stood for, which claims may name as their dataSource.
	snapshots map[state.Key]savedSnapshot
	notes     []string
}

// savedObject is an object as a manifest that creates it, with what holon knew beside it.
type savedObject struct {
	*unstructured.Unstructured
	key     state.Key
	claim   *state.Claim
	service *state.Service
}

type savedSnapshot struct {
	claim  string
	backup *state.Backup
}

// readSaved reads a snapshot file to its end, where its checksum is. An empty namespace means everything.
func readSaved(in io.Reader, secrets keys.SecretKeys, namespace string) (*saved, error) {
	r, err := snapshot.NewReader(in)
	if err != nil {
		return nil, err
	}
	s := &saved{nodes: map[string]map[string]string{}, snapshots: map[state.Key]savedSnapshot{}}
	for {
		name, encoded, err := r.Next()
		if errors.Is(err, io.EOF) {
			s.dropOrphans()
			return s, nil
		} else if err != nil {
			return nil, err
		}
		key := state.Key(name)
		rec, err := crdt.Decode(encoded)
		if err != nil || key.Validate() != nil {
			return nil, fmt.Errorf("this version of holon cannot read the record %q; restore with the version that made the backup", name)
		}
		if rec.Live() == nil || key.Internal() || state.LifeOf(rec.Live()).Deleting || !wanted(key, namespace) {
			continue
		}
		if err := s.add(key, rec, secrets); err != nil {
			return nil, fmt.Errorf("%s: %w", key, err)
		}
	}
}

// wanted reports whether the restore of a namespace needs a record.
func wanted(key state.Key, namespace string) bool {
	resource, in, name := key.Split()
	return namespace == "" || in == namespace || resource == state.Namespaces && name == namespace || resource == state.Nodes
}

func (s *saved) add(key state.Key, rec *crdt.Record, secrets keys.SecretKeys) error {
	resource, _, name := key.Split()
	kind := state.Builtin().Of(key)
	if !kind.Shown() {
		s.notes = append(s.notes, fmt.Sprintf("%s is not restored: this version of holon does not know its kind", key))
		return nil
	}
	stored, _, err := state.DecodeObject(rec)
	if err != nil {
		return err
	}
	switch {
	case resource == state.Nodes:
		s.nodes[name] = (&unstructured.Unstructured{Object: stored.Value}).GetLabels()
		return nil
	case resource == state.VolumeSnapshots: // creating it would ask for a new backup
		claim, _, _ := unstructured.NestedString(stored.Value, "spec", "source", "persistentVolumeClaimName")
		s.snapshots[key] = savedSnapshot{claim, state.BackupOutcomeOf(rec.Live(), state.BackupRegister).Good}
		return nil
	case state.OfMachines(resource), resource == state.Snapshots, resource == state.ConfigMaps && name == state.RootCA:
		return nil
	case resource == state.Jobs || resource == state.Pods:
		if again, err := s.runsAgain(key, rec); !again || err != nil {
			return err
		}
	}
	value, err := secrets.Open(key, stored)
	if err != nil {
		return err
	}
	o := savedObject{Unstructured: manifest(key, value), key: key}
	switch resource {
	case state.Claims:
		state.ShowClass(rec.Live(), o.Object)
		o.claim, err = state.DecodeClaim(key, rec)
	case state.Services:
		o.service, err = state.DecodeService(key, rec)
	}
	s.objects = append(s.objects, o)
	return err
}

// runsAgain keeps out what was meant to run once. A migration or a reset would otherwise run again, on the restored data.
func (s *saved) runsAgain(key state.Key, rec *crdt.Record) (bool, error) {
	w, err := state.DecodeWorkload(key, rec)
	switch {
	case err != nil:
		return false, err
	case w.Job != nil:
		return w.Job.State == state.JobOpen && w.Job.Owner == nil, nil
	case w.Template.Spec.RestartPolicy == "Never" || w.Template.Spec.RestartPolicy == "OnFailure":
		s.notes = append(s.notes, fmt.Sprintf("pod %s/%s is not restored: it runs only once, and may have done so", w.Namespace, w.Name))
		return false, nil
	}
	return true, nil
}

// dropOrphans forgets what was left of the namespaces that were being deleted.
func (s *saved) dropOrphans() {
	namespaces := map[string]bool{"": true}
	for _, o := range s.objects {
		if o.key.Resource() == state.Namespaces {
			namespaces[o.GetName()] = true
		}
	}
	kept := s.objects[:0]
	for _, o := range s.objects {
		if namespaces[o.GetNamespace()] {
			kept = append(kept, o)
		}
	}
	s.objects = kept
}

// manifest removes from a stored object what belongs to its former life.
func manifest(key state.Key, value map[string]any) *unstructured.Unstructured {
	_, namespace, name := key.Split()
	kind := state.Builtin().Of(key)
	u := &unstructured.Unstructured{Object: value}
	u.SetAPIVersion(kind.APIVersion)
	u.SetKind(kind.Kind)
	u.SetName(name)
	u.SetNamespace(namespace)
	for _, field := range []string{
		"uid", "resourceVersion", "creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds", "generation", "ownerReferences", "managedFields",
	} {
		unstructured.RemoveNestedField(value, "metadata", field)
	}
	delete(value, "status")
	unstructured.RemoveNestedField(value, "spec", "claimRef", "uid") // a claim that is made anew gets its PersistentVolume by name
	// Whoever restores must not be made to fetch a backup that somebody else has named.
	unstructured.RemoveNestedField(value, "metadata", "annotations", state.RestoreFrom)
	return u
}
