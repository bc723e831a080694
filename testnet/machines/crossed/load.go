package main

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

const (
	rootGroup = "/sys/fs/cgroup"
	podLimit  = 32 * mib

	// stallAfter is long, since an emulated processor on a busy host is slow. A deadlock lasts for ever.
	stallAfter  = 3 * time.Minute
	reportEvery = time.Minute
	hogPause    = 45 * time.Second
)

// load has each kind of writer twice on each volume: one under the limit of a pod, and one with all the machine's memory.
type load struct {
	began   time.Time
	pods    []string
	writers []*running
	hogs    atomic.Int64 // that the kernel has killed
	quit    chan struct{}
	longest time.Duration // that a writer has made no step
}

type running struct {
	name    string
	process *os.Process
	bytes   atomic.Int64
	stepped atomic.Pointer[time.Time]
	ended   chan error
}

func startLoad(p pair) (*load, error) {
	l := &load{began: time.Now(), quit: make(chan struct{})}
	if err := os.WriteFile(rootGroup+"/cgroup.subtree_control", []byte("+memory +io"), 0); err != nil {
		return nil, err
	}
	for _, e := range p {
		pod := filepath.Join(rootGroup, "pod-"+e.peer.Node)
		if err := errors.Join(os.Mkdir(pod, 0o755), os.WriteFile(pod+"/memory.max", fmt.Append(nil, podLimit), 0)); err != nil {
			return nil, err
		}
		l.pods = append(l.pods, pod)
		for _, w := range writers {
			for name, group := range map[string]string{w.name: rootGroup, w.name + "-in-pod": pod} {
				if err := l.start(e.peer.Node+"/"+name, command("write", group, w.name, filepath.Join(e.dirs.Files(e.volume), name))); err != nil {
					return nil, err
				}
			}
		}
	}
	go l.feedHogs()
	return l, nil
}

func (l *load) start(name string, c *exec.Cmd) error {
	steps, err := c.StdoutPipe()
	if err == nil {
		err = c.Start()
	}
	if err != nil {
		return err
	}
	r := &running{name: name, process: c.Process, ended: make(chan error, 1)}
	r.stepped.Store(new(time.Now()))
	go func() {
		for lines := bufio.NewScanner(steps); lines.Scan(); r.stepped.Store(new(time.Now())) {
			n, _ := strconv.Atoi(lines.Text())
			r.bytes.Add(int64(n))
		}
		r.ended <- c.Wait()
	}()
	l.writers = append(l.writers, r)
	return nil
}

// feedHogs starts one after the other, and lets the page cache fill with dirty pages in between.
func (l *load) feedHogs() {
	for {
		select {
		case <-l.quit:
			return
		case <-time.After(hogPause):
		}
		if c := command("hog"); c.Run() != nil && c.ProcessState != nil && !c.ProcessState.Exited() {
			l.hogs.Add(1)
		}
	}
}

// watch fails as soon as a writer has ended or stalled.
func (l *load) watch(d time.Duration) error {
	for began, reported := time.Now(), time.Now(); time.Since(began) < d; time.Sleep(time.Second) {
		for _, r := range l.writers {
			if len(r.ended) > 0 {
				return fmt.Errorf("the writer %s has ended: %v", r.name, <-r.ended)
			}
			if l.longest = max(l.longest, time.Since(*r.stepped.Load())); l.longest > stallAfter {
				return fmt.Errorf("the writer %s has stalled in:\n%s", r.name, read("/proc", fmt.Sprint(r.process.Pid), "stack"))
			}
		}
		if time.Since(reported) >= reportEvery {
			reported = time.Now()
			l.report()
		}
	}
	return nil
}

func (l *load) report() {
	var total int64
	for _, r := range l.writers {
		total += r.bytes.Load()
	}
	fmt.Printf("%v: %d MiB written, longest wait %v, %d hogs killed\n",
		time.Since(l.began).Round(time.Second), total/mib, l.longest.Round(time.Second), l.hogs.Load())
}

// stop fails if memory was never short, since the run has shown nothing then.
func (l *load) stop() (err error) {
	close(l.quit)
	l.report()
	for _, r := range l.writers {
		fmt.Printf("%s: %d MiB\n", r.name, r.bytes.Load()/mib)
		err = errors.Join(err, r.process.Kill())
	}
	for _, r := range l.writers {
		select {
		case <-r.ended:
		case <-time.After(stallAfter):
			return fmt.Errorf("the writer %s cannot be killed in:\n%s", r.name, read("/proc", fmt.Sprint(r.process.Pid), "stack"))
		}
	}
	for _, pod := range l.pods {
		events := strings.ReplaceAll(read(pod, "memory.events"), "\n", ", ")
		if fmt.Println(pod+":", events); strings.Contains(events, "max 0,") {
			err = errors.Join(err, errors.New("a pod never reached its limit; run this for longer"))
		}
	}
	if l.hogs.Load() == 0 {
		err = errors.Join(err, errors.New("the machine never ran out of memory; run this for longer"))
	}
	return err
}
