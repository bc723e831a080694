// Package pulse finds a process of holon that hangs, and ends it so that another can take its place. The process writes an empty
// line to its daemon now and then, which a reader of JSON passes over.
package pulse

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// Every is the time between two beats.
	Every = 2 * time.Second
	// A process is ended after missedMax beats. One that still computes or pages is merely starved, and gets starvedMax.
	missedMax  = 5
	starvedMax = 60
	// Patience is how long a process has been silent at least when it is ended.
	Patience = missedMax * Every
)

// ErrHung is the error of a Reader whose process has fallen silent.
var ErrHung = errors.New("it did not answer any more")

// Beat writes to a connection until stop is called, which closes it.
func Beat(conn net.Conn) (stop func()) {
	done := make(chan struct{})
	var beating sync.WaitGroup
	beating.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(Every):
				_, _ = conn.Write([]byte{'\n'}) // the connection's reader handles a broken connection
			}
		}
	})
	return func() {
		close(done)
		conn.Close()
		beating.Wait()
	}
}

// Reader reads from a process at the other end of a unix socket, and kills it when it hangs.
type Reader struct {
	Conn net.Conn
	// Off is for a process of an earlier version, which has no pulse.
	Off bool
	// Late, if it is set, is called when two beats in a row are missing.
	Late func()
}

// Read counts the beats that it misses, and not time, so that a pause of this process or of the machine is nobody's fault.
func (r *Reader) Read(p []byte) (int, error) {
	work, idle := "", 0
	for missed := 0; r.Off || idle < missedMax && missed < starvedMax; missed++ {
		_ = r.Conn.SetReadDeadline(time.Now().Add(Every + Every/10)) // on a closed connection, the read fails as well
		n, err := r.Conn.Read(p)
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return n, err
		}
		if now := workOf(peerOf(r.Conn)); now != work {
			work, idle = now, 0
		}
		idle++
		if missed == 1 && r.Late != nil && !r.Off {
			r.Late()
		}
	}
	kill(r.Conn)
	return 0, ErrHung
}

// kill ends the process that listens at the other end of a unix socket.
func kill(conn net.Conn) {
	if pid := peerOf(conn); pid > 0 && pid != os.Getpid() {
		_ = unix.Kill(pid, unix.SIGKILL) // it may just have ended
	}
}

// peerOf is 0 if the process is not known.
func peerOf(conn net.Conn) (pid int) {
	socket, ok := conn.(*net.UnixConn)
	if !ok {
		return 0
	}
	if raw, err := socket.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			if peer, err := unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED); err == nil {
				pid = int(peer.Pid)
			}
		})
	}
	return pid
}

// workOf changes when a process has had a page fault or processor time: fields 10 to 15 of proc_pid_stat(5).
func workOf(pid int) string {
	const from, to = 10 - 3, 15 - 3
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:])); len(fields) > to {
		return strings.Join(fields[from:to+1], " ")
	}
	return ""
}
