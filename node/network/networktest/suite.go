// Package networktest has the suite that every data path passes.
package networktest

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"holon/node/network"
)

// place is where one of the suite's data paths listens: all of it is on the loopback interface.
func place(id int) network.Place {
	return network.Place{
		Range: netip.MustParsePrefix("10.96.0.0/24"), Local: netip.PrefixFrom(netip.AddrFrom4([4]byte{127, 230, byte(id), 0}), 24),
		NodePorts: []netip.Addr{netip.AddrFrom4([4]byte{127, 229, byte(id), 1})},
	}
}

const patience = 10 * time.Second

// Run tries a data path, made anew for each part.
func Run(t *testing.T, make func(t *testing.T) network.Network) {
	for name, part := range map[string]func(*world){
		"a connection gets to a pod":                      (*world).carries,
		"connections spread over the pods":                (*world).spreads,
		"a pod that is not ready gets none":               (*world).asksTheReady,
		"a pod that refuses is passed over":               (*world).triesTheNext,
		"without a pod nobody listens":                    (*world).refusesWithoutPods,
		"who is connected stays so when the pod ends":     (*world).keepsConnections,
		"pods that end serve where there are no others":   (*world).fallsBack,
		"a Service that is gone is not there":             (*world).forgets,
		"a taken port is a problem of its Service alone":  (*world).namesProblems,
		"what is whole replaces what was known":           (*world).replaces,
		"both directions carry all bytes, and their ends": (*world).carriesAll,
		"connections end as they were ended":              (*world).passesEnds,
		"a client's address leads to one pod":             (*world).keepsClients,
		"an address may lead to pods of the node alone":   (*world).staysInside,
		"a node port may lead to pods of the node alone":  (*world).staysInsideFromOutside,
		"near pods may come first":                        (*world).prefersTheNear,
		"a Service may have its port on the node":         (*world).answersOnTheNode,
		"only its sources are served there":               (*world).servesItsSources,
		"datagrams of a client get to one pod":            (*world).carriesDatagrams,
		"an answer comes from where the client asked":     (*world).answersFromWhereItWasAsked,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			part(&world{t: t, path: make(t), id: nextID()})
		})
	}
}

var ids = func() chan int {
	c := make(chan int)
	go func() {
		for i := 1; ; i++ {
			c <- i
		}
	}()
	return c
}()

func nextID() int { return <-ids }

// world is one part of the suite: a data path, and an address of its own.
type world struct {
	t    *testing.T
	path network.Network
	id   int
}

// pod listens, and greets everybody with its name.
func (w *world) pod(name string) network.Endpoint {
	return w.podThat(name, func(c net.Conn) {
		_, _ = fmt.Fprintln(c, name)
		_, _ = io.Copy(c, c) // until the client has said all
	})
}

func (w *world) podThat(name string, serve func(net.Conn)) network.Endpoint {
	w.t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() { defer c.Close(); serve(c) }()
		}
	}()
	at := l.Addr().(*net.TCPAddr).AddrPort()
	return network.Endpoint{Pod: name, Node: "n1", Address: at.Addr(), Ready: true, Ports: []int32{int32(at.Port())}}
}

// refusing is a pod whose program does not listen.
func (w *world) refusing() network.Endpoint {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		w.t.Fatal(err)
	}
	defer l.Close()
	return network.Endpoint{Pod: "refusing", Node: "n1", Address: netip.MustParseAddr("127.0.0.1"), Ready: true, Ports: []int32{int32(l.Addr().(*net.TCPAddr).Port)}}
}

// service is the one of this part, with these pods.
func (w *world) service(pods ...network.Endpoint) network.Service {
	return network.Service{
		Namespace: "default", Name: fmt.Sprint("s", w.id), Address: netip.AddrFrom4([4]byte{10, 96, 0, 20}),
		Ports: []network.Port{{Protocol: "TCP", Port: 8080}}, Endpoints: pods,
	}
}

func (w *world) apply(whole bool, services ...network.Service) []network.Problem {
	w.t.Helper()
	for i := range services { // a data path keeps what it is told, and parts go on changing theirs
		services[i].Ports, services[i].Endpoints = slices.Clone(services[i].Ports), slices.Clone(services[i].Endpoints)
	}
	problems, err := w.path.Apply(w.t.Context(), network.Update{Place: place(w.id), Whole: whole, Services: services})
	if err != nil {
		w.t.Fatal(err)
	}
	return problems
}

func (w *world) address() string {
	s := w.service()
	return netip.AddrPortFrom(place(w.id).Here(s.Address), 8080).String()
}

// greeting is the name of the pod that answers; empty: the connection is refused or reset.
func (w *world) greeting() string {
	w.t.Helper()
	return w.greetingAt(w.address(), nil)
}

// greetingAt is what a client with this address hears; nil: any.
func (w *world) greetingAt(address string, client net.IP) string {
	w.t.Helper()
	from := net.Dialer{Timeout: patience}
	if client != nil {
		from.LocalAddr = &net.TCPAddr{IP: client}
	}
	c, err := from.Dial("tcp", address)
	if errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.ECONNRESET) {
		return ""
	}
	if err != nil {
		w.t.Fatal(err)
	}
	defer c.Close()
	return w.line(c)
}

func (w *world) line(c net.Conn) string {
	w.t.Helper()
	_ = c.SetDeadline(time.Now().Add(patience))
	text, err := bufio.NewReader(c).ReadString('\n')
	if err != nil && !errors.Is(err, syscall.ECONNRESET) && !errors.Is(err, io.EOF) {
		w.t.Fatal(err)
	}
	return strings.TrimSuffix(text, "\n")
}

func (w *world) expect(want string) {
	w.t.Helper()
	if got := w.greeting(); got != want {
		w.t.Errorf("%q answers, want %q", got, want)
	}
}

func (w *world) carries() {
	if problems := w.apply(true, w.service(w.pod("a"))); len(problems) > 0 {
		w.t.Errorf("problems: %v", problems)
	}
	w.expect("a")
}

func (w *world) spreads() {
	w.apply(true, w.service(w.pod("a"), w.pod("b"), w.pod("c")))
	counts := map[string]int{}
	for range 30 {
		counts[w.greeting()]++
	}
	if counts["a"] == 0 || counts["b"] == 0 || counts["c"] == 0 {
		w.t.Errorf("30 connections went to %v", counts)
	}
}

func (w *world) asksTheReady() {
	slow := w.pod("slow")
	slow.Ready = false
	w.apply(true, w.service(slow, w.pod("a")))
	for range 10 {
		w.expect("a")
	}
}

func (w *world) triesTheNext() {
	w.apply(true, w.service(w.refusing(), w.pod("a"), w.refusing()))
	for range 10 {
		w.expect("a")
	}
}

// refusesWithoutPods: scripts wait for a database until its port accepts, and load balancers check node ports that way.
func (w *world) refusesWithoutPods() {
	apply := func(pods ...network.Endpoint) {
		s := w.service(pods...)
		s.Ports[0].NodePort = nodePort
		if problems := w.apply(false, s); len(problems) > 0 {
			w.t.Errorf("problems: %v", problems)
		}
	}
	unready := w.pod("unready")
	unready.Ready = false
	for range 2 { // the second time, there were pods before
		apply(unready)
		for _, address := range []string{w.address(), w.nodePort()} {
			if c, err := net.DialTimeout("tcp", address, patience); !errors.Is(err, syscall.ECONNREFUSED) {
				w.t.Fatalf("without a pod, a connection to %s gives %v, %v", address, c, err)
			}
		}
		if l, err := net.Listen("tcp", w.nodePort()); err == nil {
			_ = l.Close()
			w.t.Error("without a pod, another program can take the node port")
		}
		apply(w.refusing())
		w.expect("")
		apply(w.pod("a"))
		w.expect("a")
		if got := w.greetingAt(w.nodePort(), nil); got != "a" {
			w.t.Errorf("%q answers at the node port", got)
		}
	}
}

func (w *world) keepsConnections() {
	a := w.pod("a")
	w.apply(true, w.service(a))
	c, err := net.DialTimeout("tcp", w.address(), patience)
	if err != nil {
		w.t.Fatal(err)
	}
	defer c.Close()
	if got := w.line(c); got != "a" {
		w.t.Fatalf("%q answers", got)
	}
	a.Ready, a.Ending = false, true
	w.apply(false, w.service(a, w.pod("b")))
	w.expect("b")
	if _, err := fmt.Fprintln(c, "still here"); err != nil {
		w.t.Fatal(err)
	}
	if got := w.line(c); got != "still here" {
		w.t.Errorf("the old connection says %q", got)
	}
}

func (w *world) fallsBack() {
	a := w.pod("a")
	a.Ready, a.Ending = false, true
	w.apply(true, w.service(a))
	w.expect("a")
}

func (w *world) forgets() {
	s := w.service(w.pod("a"))
	w.apply(true, s)
	w.expect("a")
	s.Gone = true
	w.apply(false, s)
	w.expect("")
}

func (w *world) replaces() {
	w.apply(true, w.service(w.pod("a")))
	other := w.service(w.pod("b"))
	other.Name, other.Address = "other", netip.AddrFrom4([4]byte{10, 96, 0, 21})
	w.apply(true, other)
	w.expect("")
}

func (w *world) namesProblems() {
	taken, err := net.Listen("tcp", w.nodePort())
	if err != nil {
		w.t.Fatal(err)
	}
	defer taken.Close()
	s, other := w.service(w.pod("a")), w.service(w.pod("b"))
	s.Ports[0].NodePort = nodePort
	other.Name, other.Address = "other", netip.AddrFrom4([4]byte{10, 96, 0, 21})
	problems := w.apply(true, s, other)
	if len(problems) != 1 || problems[0].Name != s.Name {
		w.t.Errorf("problems: %+v", problems)
	}
	_ = taken.Close()
	if problems := w.apply(false); len(problems) > 0 {
		w.t.Errorf("the port is free, and there are problems: %+v", problems)
	}
	if got := w.greetingAt(w.nodePort(), nil); got != "a" {
		w.t.Errorf("%q answers at the node port", got)
	}
}

// carriesAll: a pod answers only once the client has said all, with as many bytes.
func (w *world) carriesAll() {
	const size = 3 << 20
	w.apply(true, w.service(w.podThat("sink", func(c net.Conn) {
		n, _ := io.Copy(io.Discard, c)
		_, _ = io.CopyN(c, zeros{}, n)
	})))
	c, err := net.DialTimeout("tcp", w.address(), patience)
	if err != nil {
		w.t.Fatal(err)
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(patience))
	if _, err := io.CopyN(c, zeros{}, size); err != nil {
		w.t.Fatal(err)
	}
	if err := c.(*net.TCPConn).CloseWrite(); err != nil {
		w.t.Fatal(err)
	}
	if n, err := io.Copy(io.Discard, c); n != size || err != nil {
		w.t.Errorf("%d bytes came back of %d: %v", n, size, err)
	}
}

type zeros struct{}

func (zeros) Read(b []byte) (int, error) {
	clear(b)
	return len(b), nil
}
