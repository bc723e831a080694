package hostports

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"

	"holon/internal/atomicfile"
)

const heading = "# Ports that programs of this host have used. No LoadBalancer Service gets them on this node's own addresses.\n" +
	"# Delete a line to free its port.\n"

func encode(all []use) []byte {
	text := []byte(heading)
	for _, u := range all {
		text = fmt.Appendf(text, "%s %s\n", u.Port, u.by)
	}
	return text
}

// decode skips the lines that name no port.
func decode(text []byte) (all []use) {
	for line := range strings.Lines(string(text)) {
		port, by, _ := strings.Cut(strings.TrimSpace(line), " ")
		digits, protocol, _ := strings.Cut(port, "/")
		if number, err := strconv.ParseUint(digits, 10, 16); err == nil && (protocol == "tcp" || protocol == "udp") {
			all = append(all, use{Port{uint16(number), protocol == "udp"}, plainName(by)})
		}
	}
	return all
}

// nameMax is in bytes. The kernel's names have 15.
const nameMax = 32

// plainName keeps what a program calls itself from adding lines to the file, or control characters to a message.
func plainName(name string) string {
	name = strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return '?'
		}
		return r
	}, strings.TrimSpace(name))
	return cmp.Or(strings.TrimSpace(name[:min(len(name), nameMax)]), "a program")
}

// Files names all that a Watch may leave.
func Files(file string) []string { return []string{file, fresh(file)} }

func fresh(file string) string { return file + ".new" }

// save has to outlive a power cut: the next boot is when the file is needed.
func save(file string, text []byte) error {
	return atomicfile.Write(file, text, atomicfile.Options{Keep: atomicfile.Durable, Draft: filepath.Base(fresh(file))})
}
