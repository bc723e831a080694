package convert

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/compose-spec/compose-go/v2/types"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"holon/crdt/state/defaults"
	"holon/crdt/state/valid"
)

const (
	dataBytesMax   = 512 << 10 // of one Secret or ConfigMap
	copyEntriesMax = 256       // files and directories of one copied bind mount
	storedBytesMax = 64 << 20  // of all files that a project reads
	secretsDir     = "/run/secrets"
	contentKey     = "content"
	defaultMode    = 0o444
)

var errTooLarge = fmt.Errorf("it is larger than %d KiB; use a bind mount", dataBytesMax>>10)

// environment keeps the variables in a Secret: Compose files have their passwords there.
func (s *service) environment() {
	values := map[string][]byte{}
	for _, name := range sortedKeys(s.Environment) {
		switch value := s.Environment[name]; {
		case value == nil:
		case len(validation.IsConfigMapKey(name)) == 0:
			values[name] = []byte(*value)
		default:
			s.container.Env = append(s.container.Env, corev1.EnvVar{Name: name, Value: literal(*value)})
		}
	}
	if len(values) > 0 {
		secret := corev1.LocalObjectReference{Name: s.store("Secret", "env", values)}
		s.container.EnvFrom = []corev1.EnvFromSource{{SecretRef: &corev1.SecretEnvSource{LocalObjectReference: secret}}}
	}
}

// store adds a Secret or a ConfigMap. Its name follows from its content, so other content means other pods.
func (s *service) store(kind, purpose string, data map[string][]byte) (name string) {
	name = Name(s.Name+"-"+purpose) + "-" + digest(s.c.project.Name, s.Name, data)
	text, binary := map[string]string{}, map[string][]byte{}
	for key, value := range data {
		if utf8.Valid(value) {
			text[key] = string(value)
		} else {
			binary[key] = value
		}
	}
	if kind == "Secret" {
		s.add(kind, &corev1.Secret{ObjectMeta: s.meta(name), Immutable: new(true), StringData: text, Data: binary})
	} else {
		s.add(kind, &corev1.ConfigMap{ObjectMeta: s.meta(name), Immutable: new(true), Data: text, BinaryData: binary})
	}
	return name
}

func (s *service) secretsAndConfigs() {
	for _, use := range s.Secrets {
		name, key := s.fileObject("Secret", "secrets", use.Source, types.FileObjectConfig(s.c.project.Secrets[use.Source]))
		at, items := fileMount(secretsDir, key, types.FileReferenceConfig(use))
		volume := s.attach(at, corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{SecretName: name, Items: items}})
		s.own(volume, s.c.project.Secrets[use.Source].File, types.FileReferenceConfig(use))
	}
	for _, use := range s.Configs {
		name, key := s.fileObject("ConfigMap", "configs", use.Source, types.FileObjectConfig(s.c.project.Configs[use.Source]))
		at, items := fileMount("/", key, types.FileReferenceConfig(use))
		object := corev1.LocalObjectReference{Name: name}
		volume := s.attach(at, corev1.VolumeSource{ConfigMap: &corev1.ConfigMapVolumeSource{LocalObjectReference: object, Items: items}})
		s.own(volume, s.c.project.Configs[use.Source].File, types.FileReferenceConfig(use))
	}
}

// fileObject returns the object and the key that hold a secret or a config.
func (s *service) fileObject(kind, section, source string, declared types.FileObjectConfig) (name, key string) {
	if declared.External {
		return Name(declared.Name), declared.Name
	}
	content, err := s.c.content(declared)
	if err != nil {
		s.c.note(Note{Path: []string{section, source}, Text: err.Error(), Fatal: true})
	}
	return s.store(kind, source, map[string][]byte{contentKey: content}), contentKey
}

func (c *converter) content(declared types.FileObjectConfig) ([]byte, error) {
	switch {
	case declared.Driver != "" || declared.TemplateDriver != "":
		return nil, errors.New("drivers are not supported; use file or environment")
	case declared.File != "":
		data, err := c.read(inFS(declared.File), dataBytesMax)
		if err != nil {
			return nil, fmt.Errorf("cannot read %s: %w", declared.File, cmp.Or(errors.Unwrap(err), err))
		}
		return data, nil
	case declared.Environment != "" && declared.Content == "":
		value, set := c.project.Environment[declared.Environment]
		if !set {
			return nil, fmt.Errorf("the variable %s is not set; export it, or add it to .env", declared.Environment)
		}
		return []byte(value), nil
	}
	return []byte(declared.Content), nil
}

func fileMount(dir, key string, use types.FileReferenceConfig) (corev1.VolumeMount, []corev1.KeyToPath) {
	target, mode := cmp.Or(use.Target, use.Source), int32(defaultMode)
	if !path.IsAbs(target) {
		target = path.Join(dir, target)
	}
	if use.Mode != nil {
		mode = int32(*use.Mode & 0o777)
	}
	if cmp.Or(use.UID, "0") != "0" || cmp.Or(use.GID, "0") != "0" {
		mode |= defaultMode // root owns the file, and the intended owner must still be able to read it
	}
	return corev1.VolumeMount{MountPath: target, SubPath: key, ReadOnly: true}, []corev1.KeyToPath{{Key: key, Path: key, Mode: &mode}}
}

// copied is a file or a small directory, as a Secret has it.
type copied struct {
	data  map[string][]byte
	items []corev1.KeyToPath
	file  bool
}

// readCopy reads a file or a small directory of this machine; nil if that is not possible.
func (c *converter) readCopy(source string) *copied {
	if known, tried := c.copies[source]; tried {
		return known
	}
	root, found := inFS(source), &copied{data: map[string][]byte{}}
	room, entries, opened := dataBytesMax, 0, len(c.opened)
	err := fs.WalkDir(c.Files, root, func(name string, entry fs.DirEntry, err error) error {
		if entries++; entries > copyEntriesMax {
			return errTooLarge
		}
		if err != nil || entry.IsDir() {
			return err
		}
		info, err := entry.Info()
		if err != nil || !info.Mode().IsRegular() {
			return cmp.Or(err, fs.ErrInvalid)
		}
		key, mode := "file-"+strconv.Itoa(len(found.items)), int32(info.Mode().Perm())|defaultMode
		item := corev1.KeyToPath{Key: key, Path: strings.TrimPrefix(name, root+"/"), Mode: &mode}
		if name == root {
			item.Path, found.file = contentKey, true
		}
		found.data[key], err = c.read(name, room)
		found.items, room = append(found.items, item), room-len(found.data[key])
		return err
	})
	if err != nil || len(found.items) == 0 {
		found, c.opened = nil, c.opened[:opened]
	}
	c.copies[source] = found
	return found
}

// copyOf mounts a copy of a file or a small directory, for a node that does not see it. It reports whether that was possible.
func (s *service) copyOf(source string, at corev1.VolumeMount) bool {
	found := s.c.readCopy(source)
	if found == nil {
		return false
	}
	if !at.ReadOnly {
		s.warn("volumes", at.MountPath, "%s is a read-only copy: the service may run on another machine", at.MountPath)
		at.ReadOnly = true
	}
	if found.file {
		at.SubPath = contentKey
	}
	secret := s.store("Secret", path.Base(source), found.data)
	name := s.attach(at, corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{SecretName: secret, Items: found.items}})
	if found.file {
		s.own(name, source, types.FileReferenceConfig{})
	}
	return true
}

// own sets the mode and owner of a mounted file. As under Docker, they come from the Compose file, or else from the source file.
// They go into an annotation. Older nodes ignore it and use the volume's mode, so we leave that readable by everybody.
func (s *service) own(volume, source string, use types.FileReferenceConfig) {
	mode, uid, gid := uint32(defaultMode), "0", "0"
	if info, err := fs.Stat(s.c.Files, inFS(source)); err == nil && source != "" && info.Mode().Perm()&0o004 == 0 && s.c.OwnerOf != nil {
		user, group := s.c.OwnerOf(info)
		mode, uid, gid = uint32(info.Mode().Perm()), fmt.Sprint(user), fmt.Sprint(group)
	}
	if use.Mode != nil {
		mode = uint32(*use.Mode & 0o777)
	}
	text := fmt.Sprintf("%o:%s:%s", mode, cmp.Or(use.UID, uid), cmp.Or(use.GID, gid))
	switch plain := text == fmt.Sprintf("%o:0:0", mode) && (use.Mode != nil || mode == defaultMode); {
	case plain || slices.Contains(s.pod.owned, volume):
	case s.c.Defaults.Has(defaults.ContainerSettings):
		s.pod.owned = append(s.pod.owned, volume)
		list := strings.TrimPrefix(s.pod.Annotations[valid.FilesAnnotation]+","+volume+"="+text, ",")
		metav1.SetMetaDataAnnotation(&s.pod.ObjectMeta, valid.FilesAnnotation, list)
	case use.UID != "" || use.GID != "":
		s.warn("", "", "the uid and gid of %s are ignored until %s", use.Source, s.c.adoption(defaults.ContainerSettings))
	}
}

func (c *converter) read(name string, limit int) ([]byte, error) {
	if c.stored > storedBytesMax {
		return nil, fmt.Errorf("the project's secrets, configs and copied files are larger than %d MiB together", storedBytesMax>>20)
	}
	f, err := c.Files.Open(name)
	if err != nil {
		return nil, err
	}
	c.opened = append(c.opened, name)
	data, err := io.ReadAll(io.LimitReader(f, int64(limit)+1))
	if c.stored += len(data); len(data) > limit {
		err = errTooLarge
	}
	return data, cmp.Or(err, f.Close())
}

// inFS is an absolute path as Options.Files wants it.
func inFS(absolute string) string { return path.Join(".", absolute) }
