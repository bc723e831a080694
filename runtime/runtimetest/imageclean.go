package runtimetest

import (
	"context"
	"fmt"
	"maps"

	"holon/runtime"
)

var _ runtime.ImageCleaner = (*ImageStore)(nil)

// SetDisk gives the store a disk of a size, on which other files take so much. Until then its size is not known.
func (s *ImageStore) SetDisk(total, others int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.disk = runtime.Space{Total: total, Free: total - others}
}

// ImageDisk implements runtime.ImageCleaner.
func (s *ImageStore) ImageDisk(context.Context) (runtime.ImageDisk, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	disk := runtime.ImageDisk{ID: fmt.Sprintf("%p", s), Space: s.disk}
	for _, content := range s.content {
		disk.Free -= int64(len(content))
	}
	return disk, nil
}

// UntagImage implements runtime.ImageCleaner.
func (s *ImageStore) UntagImage(_ context.Context, id, name string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.names, func(known, of string) bool { return of == id && FullName(known) == FullName(name) })
	return nil
}

// ManifestDigest is the digest that the store's registry has for an image.
func ManifestDigest(content []byte) string {
	return "sha256:" + idOf(append([]byte("manifest of "), content...))
}

// AskRegistry implements runtime.ImageCleaner.
func (s *ImageStore) AskRegistry(_ context.Context, ref string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch _, there := s.inRegistry(ref); {
	case s.registry == nil:
		return missing(ref, true, "connection refused")
	case s.Password != "":
		return missing(ref, false, "unauthorized: authentication required")
	case !there:
		return missing(ref, false, "the registry has no such image")
	}
	return nil
}

// inRegistry finds an image of the registry by its name or its digest.
func (s *ImageStore) inRegistry(ref string) (content []byte, there bool) {
	if content, there = s.registry[FullName(ref)]; there {
		return content, true
	}
	name, _ := runtime.ParseImageName(ref)
	for _, content := range s.registry {
		if name.Digest() == ManifestDigest(content) {
			return content, true
		}
	}
	return nil, false
}
