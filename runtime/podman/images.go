//go:build remote

package podman

import (
	"context"
	"errors"
	"fmt"
	"regexp"

	"holon/runtime"
)

// ensureImages looks for the images of the containers that have to be made, and of those
// that were made and have never started: they may lack what the image has by now.
func (r *Runtime) ensureImages(ctx context.Context, spec runtime.Spec, v *podView) error {
	for _, c := range spec.Containers {
		if c.Waits {
			continue
		}
		if v != nil && v.newest(c.Name) != nil && v.newest(c.Name).state != runtime.Created {
			continue
		}
		if err := r.ensureImage(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

// ensureImage looks for the image of a container. Whoever has it make the container
// brings it: other nodes come before a registry.
func (r *Runtime) ensureImage(ctx context.Context, c runtime.Container) error {
	op := fmt.Sprintf("find image %s of container %s", c.Image, c.Name)
	if _, err := runtime.ParseImageName(c.Image); err != nil {
		return badImageName(op, err)
	}
	if c.PullPolicy == "Always" {
		return &runtime.Error{Kind: runtime.ImageMissing, Op: op, Next: nextImage,
			Err: &runtime.ImageError{Image: c.Image, Ask: true, Err: errors.New("a registry must be asked first, because " +
				"imagePullPolicy is Always")}}
	}
	_, err := r.locate(ctx, op, c.Image)
	return err
}

func badImageName(op string, err error) error {
	return &runtime.Error{Kind: runtime.BadImageName, Op: op, Err: err, Next: "fix the name of the image"}
}

// PullImage implements runtime.Images. The whole name is asked for, so that no rule of
// Podman for short ones comes in between.
func (r *Runtime) PullImage(ctx context.Context, ref string, auth runtime.Auth) (found runtime.Image, err error) {
	op := "pull image " + ref
	name, err := runtime.ParseImageName(ref)
	if err != nil {
		return found, badImageName(op, err)
	}
	if name.Full == name.Digest() {
		return found, imageMissing(op, ref, errors.New("a registry needs the name of the image as well as its digest"))
	}
	err = r.pull(ctx, op, name.Full, auth)
	var e *runtime.Error
	if errors.As(err, &e) && e.Kind != runtime.Unavailable && ctx.Err() == nil {
		// Whatever the registry's reason was, the image cannot be had now.
		return found, imageMissing(e.Op, ref, e.Err)
	}
	if err != nil {
		return found, err
	}
	return r.FindImage(ctx, name.Full)
}

// What Podman says when no registry could be asked, and when the one that answered could not
// serve. That none is known for a short name is an answer, and the same one each time.
var (
	silence = regexp.MustCompile(`dial (tcp|udp|unix)|no such host|i/o timeout|TLS handshake timeout|context deadline exceeded|` +
		`pinging container registry|server gave HTTP response to HTTPS client|read: connection reset|made no progress`)
	trouble = regexp.MustCompile(`(?i)toomanyrequests|too many requests|status(?: code)?:? (429|5\d\d)|\bEOF\b`)
)

// refusal is what registries say to whom they do not know. Docker Hub says so of what it has not, too.
var refusal = regexp.MustCompile(`unauthorized|authentication required|denied`)

func imageMissing(op, image string, why error) error {
	text, next := why.Error(), nextImage
	if refusal.MatchString(text) {
		next = "give the pod imagePullSecrets for its registry, " + nextImage
	}
	return &runtime.Error{
		Kind: runtime.ImageMissing, Op: op, Next: next,
		Err: &runtime.ImageError{Image: image, NoRegistry: silence.MatchString(text), Busy: trouble.MatchString(text), Err: why},
	}
}
