package convert

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state/valid"
)

// extension holds what a Compose file says to holon alone. Its keys about backups stand for the annotations of that name.
const (
	extension       = "x-holon"
	extensionPrefix = "holon.dev/"
)

// backupHooks gives the pod the hooks of a service.
func (s *service) backupHooks() {
	known := []string{addressKey, clientAddressKey, atMostOnceKey, valid.BackupBeforeAnnotation, valid.BackupAfterAnnotation}
	for name, text := range s.c.extension(s.Extensions, s.path(""), known...) {
		metav1.SetMetaDataAnnotation(&s.pod.ObjectMeta, s.ownAnnotation(name), text)
	}
}

// backupPolicy gives the annotations that say how a volume's claim is backed up.
func (c *converter) backupPolicy(key string, declared types.VolumeConfig) map[string]string {
	at := []string{"volumes", key}
	known := slices.Concat([]string{classKey}, replicaKeys, []string{valid.BackupModeAnnotation, valid.FreezeLimitAnnotation})
	annotations := c.extension(declared.Extensions, at, known...)
	if declared.External && len(annotations) > 0 {
		c.noteOnce(Note{Path: append(at, extension), Text: "ignored: the volume is external; annotate its claim instead"})
	}
	return annotations
}

// extension reads the annotations in an x-holon, and refuses what is not among the known ones: a misspelt
// key would show only on the day when a backup is needed. Known keys that are no annotations are read elsewhere.
func (c *converter) extension(all types.Extensions, at []string, known ...string) map[string]string {
	annotations := map[string]string{}
	last := len(known) - 1
	keys := strings.ReplaceAll(strings.Join(known[:last], ", ")+" and "+known[last], extensionPrefix, "")
	settings, ok := all[extension].(map[string]any)
	if !ok && all[extension] != nil {
		c.noteOnce(Note{Path: append(at, extension), Text: "must be a mapping with the keys " + keys, Fatal: true})
	}
	for _, key := range sortedKeys(settings) {
		name, text := extensionPrefix+key, annotationText(settings[key])
		path := slices.Concat(at, []string{extension, key})
		if slices.Contains(known, key) && !strings.HasPrefix(key, extensionPrefix) {
			continue
		}
		if !slices.Contains(known, name) {
			c.noteOnce(Note{Path: path, Text: "unknown; here holon knows " + keys, Fatal: true})
		} else if problem := valid.BackupAnnotationProblem(name, text); problem != "" {
			c.noteOnce(Note{Path: path, Text: problem, Fatal: true})
		} else {
			annotations[name] = text
		}
	}
	return annotations
}

// annotationText spells a value as an annotation does. One without a meaning gives an empty text, which is refused.
func annotationText(value any) string {
	switch value := value.(type) {
	case nil, map[string]any:
		return ""
	case []any:
		if len(value) == 0 {
			return ""
		}
		words := make([]string, len(value))
		for i := range value {
			words[i] = fmt.Sprint(value[i])
		}
		text, _ := json.Marshal(words) // strings cannot fail
		return string(text)
	}
	return fmt.Sprint(value)
}

// noteOnce is for what is looked at again for each service that uses it.
func (c *converter) noteOnce(n Note) {
	if !slices.ContainsFunc(c.notes, func(o Note) bool { return o.String() == n.String() }) {
		c.note(n)
	}
}
