package tree

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
)

// rootless is the system of a process without root. The files of rootless Podman's containers belong to the user's
// subordinate IDs, which only a process in a user namespace can act as. So what is refused here is passed to a
// helper in one, which is started when it is first needed.
type rootless struct {
	own    direct
	helper *helper
	absent error // why there is no helper
}

// errForeign is how direct refuses an owner other than this process's.
var errForeign = fmt.Errorf("it belongs to another user: %w", fs.ErrPermission)

// ask has the helper make a call that was refused here.
func (r *rootless) ask(refusal error, c call) (answer, error) {
	if r.helper == nil && r.absent == nil {
		r.helper, r.absent = startHelper()
	}
	if r.absent != nil {
		return answer{}, fmt.Errorf("%w, and holon runs without root and cannot use subordinate IDs (%v); "+
			"install uidmap and util-linux 2.38 or later and give the user a range in /etc/subuid and /etc/subgid, or run holon as root", refusal, r.absent)
	}
	return r.helper.ask(c)
}

// retry passes a call without a result to the helper if err is a refusal.
func (r *rootless) retry(err error, c call) error {
	if errors.Is(err, fs.ErrPermission) {
		_, err = r.ask(err, c)
	}
	return err
}

// namesOwners reports whether an entry has an ACL or capabilities. They hold IDs, which only the helper sees as the pod does.
func namesOwners(e *Entry) bool {
	return slices.ContainsFunc(e.Xattrs, func(x Xattr) bool { return strings.HasPrefix(x.Name, "system.") || x.Name == "security.capability" })
}

func (r *rootless) open(fd int, name string, flags int) (int, error) {
	opened, err := r.own.open(fd, name, flags)
	if !errors.Is(err, fs.ErrPermission) {
		return opened, err
	}
	a, err := r.ask(err, call{op: opOpen, fds: []int{fd}, name: name, flags: flags})
	return a.fd, err
}

func (r *rootless) describe(fd int) (*Entry, error) {
	e, err := r.own.describe(fd)
	if err == nil && namesOwners(e) {
		err = errNamesOwners
	}
	if !errors.Is(err, fs.ErrPermission) {
		return e, err
	}
	a, err := r.ask(err, call{op: opDescribe, fds: []int{fd}})
	if err != nil {
		return nil, err
	}
	// The helper sees an owner that is not one of its IDs as nobody, and a copy would then have the wrong one.
	st, err := stat(fd)
	if err == nil && !r.helper.covers(st.Uid, st.Gid) {
		err = fmt.Errorf("its owner %d:%d is neither holon's user nor one of its subordinate IDs; change the owner, or run holon as root", st.Uid, st.Gid)
	}
	return a.entry, err
}

var errNamesOwners = fmt.Errorf("it has an ACL or capabilities: %w", fs.ErrPermission)

func (r *rootless) apply(fd int, e *Entry) error {
	err := errNamesOwners
	if !namesOwners(e) {
		err = r.own.apply(fd, e)
	}
	return r.retry(err, call{op: opApply, fds: []int{fd}, entry: e})
}

func (r *rootless) create(dir int, name string, e *Entry) error {
	err := r.own.create(dir, name, e)
	if e.Mode&fs.ModeDevice != 0 { // the helper may not either
		return err
	}
	return r.retry(err, call{op: opCreate, fds: []int{dir}, name: name, entry: e})
}

func (r *rootless) link(fromDir int, from string, toDir int, to string) error {
	return r.retry(r.own.link(fromDir, from, toDir, to), call{op: opLink, fds: []int{fromDir, toDir}, name: from, to: to})
}

func (r *rootless) rename(fromDir int, from string, toDir int, to string) error {
	return r.retry(r.own.rename(fromDir, from, toDir, to), call{op: opRename, fds: []int{fromDir, toDir}, name: from, to: to})
}

func (r *rootless) unlink(dir int, name string, flags int) error {
	return r.retry(r.own.unlink(dir, name, flags), call{op: opUnlink, fds: []int{dir}, name: name, flags: flags})
}

func (r *rootless) close() {
	if r.helper != nil {
		r.helper.stop()
	}
}
