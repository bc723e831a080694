package hostports

import (
	"bufio"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// socket is one that waits for clients.
type socket struct {
	Port
	link string // as /proc/PID/fd calls it
}

func listening() (all []socket, err error) {
	for _, table := range []string{"tcp", "tcp6", "udp", "udp6"} {
		some, err := readTable(table)
		if err != nil && (!strings.HasSuffix(table, "6") || !errors.Is(err, fs.ErrNotExist)) { // a host may lack IPv6
			return nil, err
		}
		all = append(all, some...)
	}
	return all, nil
}

func readTable(table string) (sockets []socket, err error) {
	file, err := os.Open("/proc/net/" + table)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	const address, state, inode, listens, unconnected = 1, 3, 9, "0A", "07"
	udp, lines := strings.HasPrefix(table, "udp"), bufio.NewScanner(file)
	for lines.Scan(); lines.Scan(); { // after the heading
		f := strings.Fields(lines.Text())
		if len(f) <= inode || !udp && f[state] != listens {
			break // listeners come first, and the connections of a busy host take seconds to read
		}
		_, digits, _ := strings.Cut(f[address], ":")
		if number, err := strconv.ParseUint(digits, 16, 16); err == nil && (!udp || f[state] == unconnected) {
			sockets = append(sockets, socket{Port{uint16(number), udp}, "socket:[" + f[inode] + "]"})
		}
	}
	return sockets, lines.Err()
}

// owner is the program that has a socket.
type owner struct {
	name string
	kind kind
}

type kind int

const (
	hostProgram    kind = iota
	pod                 // its port is free again once it is gone
	networkProcess      // of any version; it knows its own ports
)

// ownersOf knows no owner for the sockets that were closed meanwhile, or are being handed on.
func ownersOf(sockets []socket) map[socket]*owner {
	owners, missing := map[socket]*owner{}, map[string]socket{}
	if len(sockets) == 0 {
		return owners
	}
	for _, s := range sockets {
		missing[s.link] = s
	}
	processes, _ := filepath.Glob("/proc/[0-9]*")
	for _, process := range append([]string{self}, processes...) { // most new sockets are this one's
		descriptors, _ := os.ReadDir(process + "/fd")
		for _, fd := range descriptors {
			link, _ := os.Readlink(process + "/fd/" + fd.Name())
			if s, wanted := missing[link]; wanted {
				owners[s] = identify(process, s.Port)
				delete(missing, link)
			}
		}
		if len(missing) == 0 {
			return owners
		}
	}
	still, _ := listening()
	for _, s := range still {
		if missing[s.link] == s { // such as the kernel's own, for WireGuard or NFS
			owners[s] = &owner{name: plainName("")}
		}
	}
	return owners
}

const (
	self         = "/proc/self"
	ancestorsMax = 16
)

// identify returns nil if the process has ended, or is about to hand the port on.
func identify(process string, port Port) *owner {
	name, args, parent := describe(process)
	if name == "" || handsOn(name, args, port) {
		return nil
	}
	// Versions are told by their first argument, since the program's file may have any name.
	if _, own, _ := describe(self); process == self || len(own) > 1 && len(args) > 1 && args[1] == own[1] {
		return &owner{kind: networkProcess}
	}
	for ancestor, i := name, 0; ancestor != "" && i < ancestorsMax; i++ {
		if runsPod(ancestor, args) {
			return &owner{name: "a pod", kind: pod}
		}
		ancestor, args, parent = describe("/proc/" + parent)
	}
	return &owner{name: plainName(name)}
}

// handsOn reports whether a process has a port only while it starts a container. Podman opens the ports that a container publishes,
// and passes them to its conmon. Only conmon's arguments say whose container that is, and they are empty while it is being loaded.
// The port of Podman's own API is in its arguments.
func handsOn(name string, args []string, port Port) bool {
	namesPort := func(arg string) bool { return strings.HasSuffix(arg, ":"+strconv.Itoa(int(port.Number))) }
	return name == "podman" && !slices.ContainsFunc(args, namesPort) || name == "conmon" && args[0] == ""
}

// runsPod knows the supervisors of both runtimes. Podman names the first container of a pod itself.
func runsPod(name string, args []string) bool {
	if at := slices.Index(args, "-n"); name == "conmon" && at >= 0 && at+1 < len(args) {
		return strings.HasPrefix(args[at+1], "holon-") || strings.HasSuffix(args[at+1], "-infra")
	}
	return strings.HasPrefix(name, "holon") && (strings.HasPrefix(name, "holon-shim") || len(args) > 1 && args[1] == "shim")
}

func describe(process string) (name string, args []string, parent string) {
	stat, _ := os.ReadFile(process + "/stat") // PID (NAME) STATE PARENT ...
	// In this order, a process that becomes another program meanwhile never has its new name with its old arguments.
	line, _ := os.ReadFile(process + "/cmdline")
	from, to := strings.IndexByte(string(stat), '('), strings.LastIndexByte(string(stat), ')')
	if rest := strings.Fields(string(stat[to+1:])); from >= 0 && from < to && len(rest) > 1 {
		return string(stat[from+1 : to]), strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00"), rest[1]
	}
	return "", nil, ""
}
