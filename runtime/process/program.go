package process

import (
	"bytes"
	"context"
	"crypto/sha256"
	_ "embed"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"holon/runtime/guard"
	"holon/runtime/process/shim"
	"holon/runtime/process/statefile"
)

// embeddedShim is the program holon-shim. The committed file is empty, and the Makefile overlays it with a build for the target.
//
//go:embed holon-shim.bin
var embeddedShim string

// Shim is the body of the hidden subcommand that Config.Shim runs, and returns its exit code. Call it before anything that starts
// goroutines or costs memory: there is one shim per container.
func Shim(args []string) int { return shim.Main(args) }

// shimProgram chooses the program that shims run: the embedded one, which it installs on first use, or else the fallback.
type shimProgram struct {
	dir      string
	fallback []string
	log      *slog.Logger

	mu      sync.Mutex // guards what follows, and is held while installing
	content string     // empty: there is none
	path    string     // where it is installed; empty: not yet
	retryAt time.Time  // after a failure
}

func newShimProgram(cfg Config) *shimProgram {
	return &shimProgram{dir: shimDir(cfg.Dir), fallback: cfg.Shim, log: cfg.Logger, content: embeddedShim}
}

// GuardProgram returns a static program that can be the guard in a container: holon-shim, which it installs
// in dir on first use, or else fallback.
func GuardProgram(dir, fallback string, log *slog.Logger) guard.Program {
	return &shimProgram{dir: dir, fallback: []string{fallback}, log: log, content: embeddedShim}
}

func (p *shimProgram) Path() string { return p.command()[0] }

// command returns the argv of a shim with these arguments.
func (p *shimProgram) command(args ...string) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.path != "" && unix.Access(p.path, unix.X_OK) != nil {
		p.path = "" // deleted, or remounted noexec
	}
	if p.path == "" && p.content != "" && time.Now().After(p.retryAt) {
		var err error
		if p.path, err = installShim(p.dir, readOnly(p.content)); err != nil {
			p.retryAt = time.Now().Add(shimInstallRetry)
			p.log.Warn("cannot use holon-shim, so each new container takes more memory; check that the directory has space and is not "+
				"mounted noexec", "dir", p.dir, "error", err)
		}
		unloadEmbeddedShim()
	}
	if p.path == "" {
		return slices.Concat(p.fallback, args)
	}
	return append([]string{p.path}, args...)
}

// installShim leaves the program as the only file in dir, and checks that it runs. It needs no fsync, because each daemon compares
// the content before use. Shims of other versions keep running without their files.
func installShim(dir string, content []byte) (string, error) {
	sum := sha256.Sum256(content)
	name := fmt.Sprintf("holon-shim-%x", sum[:8])
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return "", err
	}
	for _, e := range entries {
		if e.Name() != name {
			os.Remove(filepath.Join(dir, e.Name()))
		}
	}
	path := filepath.Join(dir, name)
	if !hasDigest(path, sum[:]) || unix.Access(path, unix.X_OK) != nil {
		if err := writeExecutable(path, content); err != nil {
			return "", err
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	if err := exec.CommandContext(ctx, path, "check").Run(); err != nil {
		return "", err
	}
	return path, nil
}

func hasDigest(path string, want []byte) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	hash := sha256.New()
	_, err = io.Copy(hash, f)
	return err == nil && bytes.Equal(hash.Sum(nil), want)
}

// writeExecutable holds off forks: a child that inherited the open file would make running it fail with ETXTBSY. The mode is
// for the users of containers; the directory keeps out those of the host.
func writeExecutable(path string, content []byte) error {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	return statefile.Replace(path, content, 0o755, statefile.Volatile)
}

// unloadEmbeddedShim takes the embedded program out of the daemon's resident memory. Its pages are a read-only part of holon's
// file, so the kernel maps them again when they are read.
func unloadEmbeddedShim() {
	start, page := unsafe.StringData(embeddedShim), os.Getpagesize()
	skip := int(-uintptr(unsafe.Pointer(start)) % uintptr(page))
	if whole := (len(embeddedShim) - skip) / page * page; whole > 0 {
		_ = unix.Madvise(readOnly(embeddedShim)[skip:skip+whole], unix.MADV_DONTNEED)
	}
}

// readOnly returns the bytes of s without copying megabytes to the heap.
func readOnly(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }
