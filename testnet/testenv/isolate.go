package testenv

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"regexp"
	goruntime "runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"unsafe"
)

// isolatedVariable tells a process that it was started in new namespaces, and for what: a suite, or the name of a test.
// Once they are set up it says so instead, for the copies of the test program that the tests start.
const isolatedVariable = "HOLON_TEST_ISOLATED"

const (
	forSuite = "suite"
	isSetUp  = "ready"
)

// Namespaces is the need to make network and mount namespaces. An ordinary user makes them inside a user namespace.
func Namespaces() error { return tryNamespaces() }

var tryNamespaces = sync.OnceValue(func() error {
	// The new process fails at its very last step, and with this error, only if it got its namespaces and could mount in them.
	_, err := os.StartProcess("/dev/null/nothing", nil, &os.ProcAttr{Sys: newNamespaces()})
	if errors.Is(err, syscall.ENOTDIR) {
		return nil
	}
	return lacks("network and mount namespaces", errors.Unwrap(err))
})

func newNamespaces() *syscall.SysProcAttr {
	// With CLONE_NEWNS among Unshareflags, Go also makes every mount private.
	attr := &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	if os.Geteuid() != 0 {
		attr.Cloneflags = syscall.CLONE_NEWUSER
		attr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}}
		attr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}}
	}
	return attr
}

// Isolation is the need to be in the namespaces that [Isolate] makes.
func Isolation() error {
	if os.Getenv(isolatedVariable) == isSetUp {
		return nil
	}
	if err := Namespaces(); err != nil {
		return err
	}
	return errors.New("needs namespaces of its own: call testenv.Isolate in TestMain")
}

// Isolate moves a suite into a network and mounts of its own, where it is root and has only a loopback interface. TestMain calls it
// first: it runs the program again in there, and exits as that does. Each setup is then called inside.
//
// Where there are no namespaces it returns, and the tests that need [Isolation] say so.
func Isolate(setups ...func() error) {
	switch os.Getenv(isolatedVariable) {
	case "":
		if Namespaces() == nil {
			cmd := again(forSuite, os.Args[1:]...)
			cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
			exitAs(run(cmd))
		}
	case forSuite:
		if err := setUp(setups); err != nil {
			exitAs(err)
		}
	}
}

// IsolateRoot is [Isolate] for a suite that also runs without root, and would take the root of a user namespace for the real one.
// An ordinary user cannot change the machine's network or mounts anyway.
func IsolateRoot(setups ...func() error) {
	if Root() == nil {
		Isolate(setups...)
	}
}

// Isolated is [Isolate] for one test. It runs the test again in new namespaces, and calls body in there.
func Isolated(t *testing.T, body func()) {
	t.Helper()
	if os.Getenv(isolatedVariable) == t.Name() {
		if err := setUp(nil); err != nil {
			t.Fatal(err)
		}
		body()
		return
	}
	Need(t, Namespaces)
	only := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	cmd := again(t.Name(), "-test.v", "-test.run="+only)
	var out strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &out
	err := run(cmd)
	said := strings.ReplaceAll("\n"+out.String(), "\n", "\n| ")
	switch {
	case err == nil && strings.Contains(said, "--- PASS: "+t.Name()+" "):
		t.Log(said)
	case err == nil && strings.Contains(said, "--- SKIP: "+t.Name()+" "):
		t.Skip(said)
	default:
		t.Fatalf("did not pass in its own namespaces: %v%s", err, said)
	}
}

// again is this program in new namespaces.
func again(purpose string, args ...string) *exec.Cmd {
	cmd := exec.Command("/proc/self/exe", args...)
	cmd.Args[0] = os.Args[0]
	cmd.Env = append(os.Environ(), isolatedVariable+"="+purpose)
	cmd.SysProcAttr = newNamespaces()
	return cmd
}

// run waits for cmd and passes signals on to it, so that the stacks which go test asks for at its timeout are those of the tests.
func run(cmd *exec.Cmd) error {
	goruntime.LockOSThread() // Pdeathsig is sent when the thread ends
	defer goruntime.UnlockOSThread()
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGQUIT, syscall.SIGTERM, syscall.SIGINT)
	defer signal.Stop(signals)
	if err := cmd.Start(); err != nil {
		return err
	}
	ended := make(chan error)
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case s := <-signals:
			_ = cmd.Process.Signal(s) // it may have just ended
		case err := <-ended:
			return err
		}
	}
}

func exitAs(err error) {
	if err == nil {
		os.Exit(0)
	}
	if exit := new(exec.ExitError); errors.As(err, &exit) && exit.ExitCode() > 0 {
		os.Exit(exit.ExitCode())
	}
	fmt.Fprintln(os.Stderr, "in the suite's own namespaces:", err)
	os.Exit(1)
}

func setUp(setups []func() error) error {
	if err := raiseLoopback(); err != nil {
		return fmt.Errorf("bring the loopback interface up: %w", err)
	}
	for _, setup := range setups {
		if err := setup(); err != nil {
			return err
		}
	}
	return os.Setenv(isolatedVariable, isSetUp)
}

func raiseLoopback() error {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer func() { _ = syscall.Close(fd) }() // nothing was written to it
	request := struct {                      // struct ifreq
		name  [syscall.IFNAMSIZ]byte
		flags uint16
		_     [22]byte
	}{name: [syscall.IFNAMSIZ]byte{'l', 'o'}, flags: syscall.IFF_UP}
	if _, _, errno := syscall.Syscall(syscall.SYS_IOCTL, uintptr(fd), syscall.SIOCSIFFLAGS, uintptr(unsafe.Pointer(&request))); errno != 0 {
		return errno
	}
	return nil
}
