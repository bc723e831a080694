package replicated

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"

	"holon/crdt/state"
	"holon/node/disk"
	"holon/node/disk/agent"
	"holon/node/internal/volume/tree"
	"holon/runtime"
)

// unmountPatience is for a volume whose unmount the core has ordered together with its removal.
const unmountPatience = 5 * time.Second

// Store has the images under the names that state.Replicated knows, and leaves all others to Config.Local.
func (d *Disks) Store() runtime.VolumeStore { return store{d.cfg.Local, d} }

type store struct {
	runtime.VolumeStore
	d *Disks
}

func (s store) dirs() agent.Dirs { return s.d.cfg.Engine.Dirs }

// has reports whether there is an image of a name.
func (s store) has(name string) bool {
	return s.d.cfg.Engine != nil && state.Replicated(name) && runtime.CheckClaim(name) == nil && s.dirs().Has(name)
}

func stateOf(r *disk.Report, name string) disk.State {
	if at := slices.IndexFunc(r.Volumes, func(s disk.State) bool { return s.Volume == name }); at >= 0 {
		return r.Volumes[at]
	}
	return disk.State{}
}

func explain(op string, err error) error {
	var typed *runtime.Error
	switch {
	case err == nil || errors.As(err, &typed):
		return err
	case errors.Is(err, fs.ErrExist):
		return &runtime.Error{Kind: runtime.NameTaken, Op: op, Err: errors.New("a volume of that name exists, and is never replaced")}
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT), errors.Is(err, syscall.EFBIG):
		return &runtime.Error{Kind: runtime.NoDiskSpace, Op: op, Err: err, Next: "a replicated volume takes all of its requests.storage at once"}
	}
	return &runtime.Error{Kind: runtime.Failed, Op: op, Err: err}
}

func notFound(op, why string) error {
	return &runtime.Error{Kind: runtime.NotFound, Op: op, Err: errors.New(why)}
}

func (s store) List(ctx context.Context) ([]string, error) {
	names, err := s.VolumeStore.List(ctx)
	if err != nil || s.d.cfg.Engine == nil {
		return names, err
	}
	images, err := s.dirs().Volumes()
	return append(slices.DeleteFunc(names, state.Replicated), images...), explain("list replicated volumes", err)
}

func (s store) Create(ctx context.Context, name string) error {
	if !state.Replicated(name) {
		return s.VolumeStore.Create(ctx, name)
	}
	err := s.make(ctx, "create volume "+name, name, func(string, int64) error { return nil })
	if runtime.KindOf(err) == runtime.NameTaken {
		return nil
	}
	return err
}

func (s store) Commit(ctx context.Context, staged, name string) error {
	if !state.Replicated(name) {
		return s.VolumeStore.Commit(ctx, staged, name)
	}
	op := "commit staged volume " + staged + " as " + name
	if all, err := s.Staged(ctx); err != nil {
		return err
	} else if !slices.Contains(all, staged) {
		return notFound(op, "nothing is staged under that name")
	}
	from, err := s.Stage(ctx, staged)
	if err != nil {
		return err
	}
	err = s.make(ctx, op, name, func(dir string, size int64) error {
		err := copyTree(ctx, from, dir)
		if errors.Is(err, tree.ErrFull) {
			return fmt.Errorf("the files do not fit into the %d MiB that the claim requests; raise its requests.storage", size>>20)
		}
		return err
	})
	if err == nil {
		_ = s.Discard(ctx, staged) // the volume is made; what stays is discarded like any other leftover
	}
	return err
}

func copyTree(ctx context.Context, from, to string) error {
	w, err := tree.NewWriter(to)
	if err != nil {
		return err
	}
	defer w.Abort()
	w.UseWholeDisk()
	err = tree.Walk(ctx, from, func(e *tree.Entry, open tree.Opener) error {
		if !e.Mode.IsRegular() || e.HardLink != "" {
			return w.Add(e, nil)
		}
		f, err := open()
		if err != nil {
			return err
		}
		defer f.Close()
		return w.Add(e, f)
	})
	if err != nil {
		return err
	}
	return w.Close()
}

// SpareForImages implements room.Images.
func (s store) SpareForImages() (bytes int64, unable string) {
	if s.d.cfg.Engine == nil {
		return 0, "it was started without the engine for them"
	}
	return s.dirs().Free(), cmp.Or(unfit(s.d.cfg.Host()), s.dirs().Unable())
}

// make creates the first image of a volume, which appears only when it is complete.
func (s store) make(ctx context.Context, op, name string, fill func(dir string, size int64) error) error {
	if s.has(name) {
		return explain(op, fs.ErrExist)
	}
	if _, why := s.SpareForImages(); why != "" {
		return &runtime.Error{Kind: runtime.CannotMount, Op: op, Err: errors.New("this node cannot have replicated volumes: " + why)}
	}
	size, err := s.requested(name)
	if err = cmp.Or(runtime.CheckClaim(name), err); err != nil {
		return explain(op, err)
	}
	if len(s.d.last.Load().Volumes) >= disk.VolumesMax {
		return &runtime.Error{Kind: runtime.NoDiskSpace, Op: op, Err: fmt.Errorf("this node has %d images, which is the limit", disk.VolumesMax)}
	}
	draft, err := s.dirs().Draft(ctx, name, size, func(dir string) error { return fill(dir, size) })
	if err != nil {
		return explain(op, err)
	}
	defer func() { _ = s.dirs().Discard(draft) }() // or at the next start
	return explain(op, s.d.carryOut(ctx, agent.Change{Draft: draft, To: name}))
}

// requested is the size that the claim of a volume asks for.
func (s store) requested(name string) (int64, error) {
	uid, _ := state.ClaimOfVolume(name)
	claims, _ := s.d.cfg.Cache.List(state.Claims, "")
	for _, claim := range claims {
		if value := claim.Value(); dig(value, "metadata", "uid") == uid.String() {
			request, err := resource.ParseQuantity(fmt.Sprint(dig(value, "spec", "resources", "requests", "storage")))
			return state.ImageSize(request.Value()), err
		}
	}
	return 0, errors.New("its claim has been deleted")
}

func dig(value any, path ...string) any {
	for _, key := range path {
		fields, _ := value.(map[string]any)
		value = fields[key]
	}
	return value
}

func (s store) Locate(ctx context.Context, name string) (string, error) {
	if !state.Replicated(name) {
		return s.VolumeStore.Locate(ctx, name)
	}
	if s.has(name) && stateOf(s.d.last.Load(), name).Mount == disk.Mounted {
		if _, err := os.Stat(s.dirs().Files(name)); err == nil {
			return s.dirs().Files(name), nil
		}
	}
	return "", notFound("find volume "+name, "it is not mounted on this node")
}

// Size is that of the whole image while the files cannot be seen.
func (s store) Size(ctx context.Context, name string) (int64, error) {
	if !s.has(name) {
		return s.VolumeStore.Size(ctx, name)
	}
	op := "measure volume " + name
	if dir, err := s.Locate(ctx, name); err == nil {
		size, err := runtime.Kept(filepath.Dir(dir)).Size(filepath.Base(dir))
		return size, explain(op, err)
	}
	info, err := os.Stat(s.dirs().ImageFile(name))
	if err != nil {
		return 0, explain(op, err)
	}
	return info.Size(), nil
}

func (s store) Remove(ctx context.Context, name string) error {
	if !s.has(name) {
		return s.VolumeStore.Remove(ctx, name)
	}
	return s.change(ctx, "remove volume "+name, agent.Change{From: name})
}

func (s store) Rename(ctx context.Context, from, to string) error {
	switch op := "rename volume " + from + " to " + to; {
	case state.Replicated(from) != state.Replicated(to):
		return explain(op, errors.New("one is replicated and the other is not; 'holon volume convert' changes that"))
	case !state.Replicated(from):
		return s.VolumeStore.Rename(ctx, from, to)
	case !s.has(from):
		return notFound(op, "this node has no image of it")
	default:
		return s.change(ctx, op, agent.Change{From: from, To: to})
	}
}

// change leaves it to the process to refuse a volume that is still mounted. No pod can use any other.
func (s store) change(ctx context.Context, op string, c agent.Change) error {
	s.d.await(ctx, unmountPatience, func(r *disk.Report) bool { return stateOf(r, c.From).Mount == disk.Unmounted })
	if err := s.d.carryOut(ctx, c); err != nil {
		return explain(op, err)
	}
	return explain(op, s.dirs().Sweep())
}
