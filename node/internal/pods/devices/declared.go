package devices

import (
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"strconv"
	"strings"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core"
)

// Declared is what an administrator says of devices: [RESOURCE=]PATH[,pods=N], or RESOURCE,pods=N for those that are found.
type Declared struct {
	Resource string
	Pattern  string
	Seats    int // 0: as the device has them
}

// Parse reads one. The device need not be plugged in.
func Parse(text string) (d Declared, err error) {
	what, option, hasOption := strings.Cut(text, ",")
	if hasOption {
		count, ok := strings.CutPrefix(option, "pods=")
		if d.Seats, err = strconv.Atoi(count); !ok || err != nil || d.Seats < 1 || d.Seats > state.SharedSeats {
			return d, fmt.Errorf("only pods=N can follow the comma, with N from 1 to %d", state.SharedSeats)
		}
	}
	if d.Pattern = what; !path.IsAbs(what) {
		var hasPath bool
		d.Resource, d.Pattern, hasPath = strings.Cut(what, "=")
		if !valid.ExtendedResource(d.Resource) || !hasPath && !hasOption {
			return d, errors.New("write a path such as /dev/ttyS0, or a resource and a path such as example.org/meter=/dev/ttyS0")
		}
		if !hasPath {
			return d, nil
		}
	}
	d.Pattern = path.Clean(d.Pattern)
	if _, err := path.Match(d.Pattern, ""); err != nil || !strings.HasPrefix(d.Pattern, "/dev/") || strings.Contains(d.Pattern, ":") {
		return d, errors.New("the path must be below /dev and have no colon; it may have * and ?")
	}
	return d, nil
}

func (s *scan) declare(as Declared) {
	var meant []*core.Device
	if as.Pattern == "" {
		for _, d := range s.found {
			if d.Answers(as.Resource) {
				meant = append(meant, d)
			}
		}
	} else {
		matches, _ := filepath.Glob(s.root + as.Pattern) // Parse has checked the pattern
		for _, at := range matches {
			if d := s.add(strings.TrimPrefix(at, s.root), 1); d != nil {
				meant = append(meant, d)
			}
		}
	}
	for _, d := range meant {
		if s.declared == nil {
			s.declared = map[*core.Device]bool{}
		}
		if s.declared[d] = true; as.Resource != "" {
			name(d, as.Resource)
		}
		if as.Seats > 0 {
			d.Seats = as.Seats
		}
	}
}
