package process

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"holon/runtime"
	"holon/runtime/process/shim"
)

// identityOf is what can be had of a container's wishes on this host. The notes say
// what cannot.
func identityOf(c *runtime.Container, dir string) (id shim.Identity, notes []string, err error) {
	s := &c.Security
	self := uint32(os.Geteuid())
	if err := s.CheckUser(c.Name, fmt.Sprint(self)); err != nil {
		return id, nil, err
	}
	if s.Name != "" && s.User == nil {
		return id, nil, &runtime.Error{Kind: runtime.BadConfig, Op: "start container " + c.Name,
			Err: fmt.Errorf("it should run as its image's user %s, but this node runs no images", s.Name), Next: "give the user's number"}
	}
	id.NoNewPrivs, id.OOMScoreAdj = s.NoNewPrivs, c.OOMScoreAdj
	lacks := func(is bool, what string) {
		if is {
			notes = append(notes, what)
		}
	}
	switch other := s.User != nil && uint32(*s.User) != self || s.Group != nil && int(*s.Group) != os.Getegid() || len(s.Groups) > 0; {
	case self == 0:
		id.User, id.Group = number(s.User), number(s.Group)
		for _, g := range s.Groups {
			id.Groups = append(id.Groups, uint32(g))
		}
		for _, g := range c.DeviceGroups() {
			if id.User != nil && *id.User != 0 {
				id.Groups = append(id.Groups, uint32(g))
			}
		}
		id.Dropped = dropped(s)
	case s.User != nil && uint32(*s.User) != self:
		return id, nil, &runtime.Error{Kind: runtime.BadConfig, Op: "start container " + c.Name,
			Err: fmt.Errorf("it should run as user %d, but this node runs processes as user %d",
				*s.User, self), Next: "run the node as root, or leave runAsUser out"}
	default:
		lacks(other, "it has the groups of this node's user: only root can set others")
		lacks(len(s.Drop) > 0, "no capabilities are dropped: it has none")
	}
	lacks(s.ReadOnlyRoot, "readOnlyRootFilesystem has no effect: a process sees the files of its host")
	lacks(len(c.Ulimits) > 0, "ulimits have no effect: a process has those of this node")
	lacks(s.Privileged && self != 0, "privileged has no effect: this node does not run as root")
	if closed := closedTo(id.User, dir); closed != "" {
		lacks(true, fmt.Sprintf("user %d cannot enter %s, so it has no access to $%s and its volumes: to allow it, run 'chmod o+x %s'",
			*id.User, closed, shim.PodDirEnv, closed))
	}
	return id, notes, nil
}

func number(id *int64) *uint32 {
	if id == nil {
		return nil
	}
	n := uint32(*id)
	return &n
}

// closedTo is the first directory on the way that others than its owner may not enter;
// empty if there is none, or for root.
func closedTo(user *uint32, dir string) string {
	if user == nil || *user == 0 {
		return ""
	}
	at := "/"
	for _, name := range strings.Split(filepath.Dir(dir), "/") {
		at = filepath.Join(at, name)
		if info, err := os.Stat(at); err == nil && info.Mode().Perm()&1 == 0 {
			return at
		}
	}
	return ""
}

// dropped are the capabilities that a container is not to have. One that runs as root has
// all others, as every process of the host's root.
func dropped(s *runtime.Security) (numbers []uint8) {
	named := func(list []string, name string) bool {
		return slices.ContainsFunc(list, func(c string) bool {
			c = strings.TrimPrefix(strings.ToUpper(c), "CAP_")
			return c == name || c == "ALL"
		})
	}
	for number, name := range shim.CapabilityNames {
		if named(s.Drop, name) && !named(s.Add, name) {
			numbers = append(numbers, uint8(number))
		}
	}
	return numbers
}
