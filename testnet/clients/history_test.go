package clients

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"holon/testnet/testenv"
)

// requestLimit only keeps a client from hanging: a request that outlasts it has an unknown outcome.
const requestLimit = 20 * time.Second

// What a request gets in place of a status code.
const (
	notSent  = -1
	noAnswer = -2
)

// door is plain HTTP to one node. client-go would repeat a request that is answered with Retry-After, and hide the first outcome.
type door struct {
	node, url string
	client    *http.Client
}

func openDoors(t *testing.T) (doors []door) {
	for _, node := range nodes {
		config := configOf(t, node)
		client, err := rest.HTTPClientFor(config)
		check(t, err)
		doors = append(doors, door{node, config.Host, client})
	}
	return doors
}

func (d door) send(ctx context.Context, method, path string, object any) (code int, answer []byte) {
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	var body []byte
	if object != nil {
		var err error
		if body, err = json.Marshal(object); err != nil {
			panic(err)
		}
	}
	request, err := http.NewRequestWithContext(ctx, method, d.url+path, bytes.NewReader(body))
	if err != nil {
		panic(err)
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := d.client.Do(request)
	if failed, ok := errors.AsType[*net.OpError](err); ok && failed.Op == "dial" {
		return notSent, []byte(err.Error())
	}
	if err != nil {
		return noAnswer, []byte(err.Error())
	}
	defer response.Body.Close()
	if answer, err = io.ReadAll(response.Body); err != nil {
		return noAnswer, []byte(err.Error())
	}
	return response.StatusCode, answer
}

// newNamespace returns when every node has a namespace with a fresh name.
func newNamespace(t *testing.T, doors []door, prefix string) string {
	t.Helper()
	name := fmt.Sprintf("%s-%08x", prefix, rand.Uint32())
	testenv.Within(t, patience, "a namespace is made", func() error {
		code, answer := doors[0].send(t.Context(), http.MethodPost, "/api/v1/namespaces", map[string]any{"metadata": metav1.ObjectMeta{Name: name}})
		if code != http.StatusCreated && code != http.StatusConflict {
			return fmt.Errorf("%d %s", code, answer)
		}
		return nil
	})
	for _, d := range doors {
		testenv.Within(t, patience, d.node+" has the namespace", func() error {
			if code, answer := d.send(t.Context(), http.MethodGet, "/api/v1/namespaces/"+name, nil); code != http.StatusOK {
				return fmt.Errorf("%d %s", code, answer)
			}
			return nil
		})
	}
	return name
}

// register is a Lease or a ConfigMap that holds one value.
type register struct {
	collection, name string
	lease            bool
	annotations      map[string]string
}

func configMapIn(namespace, name string) register {
	return register{collection: "/api/v1/namespaces/" + namespace + "/configmaps", name: name}
}

func leaseIn(namespace, name string) register {
	return register{collection: "/apis/coordination.k8s.io/v1/namespaces/" + namespace + "/leases", name: name, lease: true}
}

func (r register) path() string { return r.collection + "/" + r.name }

// stored is what a node has shown of a register. Its version is valid only on that node.
type stored struct{ value, version string }

func (r register) object(s stored) map[string]any {
	object := map[string]any{"metadata": metav1.ObjectMeta{Name: r.name, ResourceVersion: s.version, Annotations: r.annotations}}
	if r.lease {
		object["spec"] = map[string]string{"holderIdentity": s.value}
	} else {
		object["data"] = map[string]string{"value": s.value}
	}
	return object
}

func (r register) read(ctx context.Context, d door) (stored, operation) {
	o := operation{node: d.node, method: http.MethodGet, began: time.Now()}
	var object struct {
		Metadata metav1.ObjectMeta
		Spec     struct{ HolderIdentity string }
		Data     struct{ Value string }
	}
	o.answer(d.send(ctx, o.method, r.path(), nil))
	if o.code == http.StatusOK {
		if err := json.Unmarshal([]byte(o.text), &object); err != nil {
			o.code = http.StatusUnsupportedMediaType
		}
		o.text = ""
	}
	o.from = object.Spec.HolderIdentity + object.Data.Value
	o.to = o.from
	return stored{o.from, object.Metadata.ResourceVersion}, o
}

// write creates, replaces or deletes the register, on the condition that it still is what the client saw.
func (r register) write(ctx context.Context, d door, saw stored, value string) operation {
	o := operation{node: d.node, method: http.MethodPut, from: saw.value, to: value, began: time.Now()}
	path, body := r.path(), any(r.object(stored{value, saw.version}))
	switch {
	case saw.value == absent:
		o.method, path = http.MethodPost, r.collection
	case value == absent:
		o.method, body = http.MethodDelete, metav1.DeleteOptions{Preconditions: &metav1.Preconditions{ResourceVersion: &saw.version}}
	}
	o.answer(d.send(ctx, o.method, path, body))
	return o
}

// settled waits until all nodes show the same value, and returns the last of those reads.
func (r register) settled(t *testing.T, doors []door) (last operation) {
	t.Helper()
	testenv.Within(t, patience, "all nodes show the same "+r.name, func() error {
		for i, d := range doors {
			_, o := r.read(t.Context(), d)
			if o.outcome() != done || i > 0 && o.to != last.to {
				return fmt.Errorf("%v, after %v", o, last)
			}
			last = o
		}
		return nil
	})
	return last
}

// history is what racing clients were told about one register.
type history struct {
	register
	stop func() // returns when every request has ended

	mu         sync.Mutex
	operations []operation
}

// race has two clients on each node read a register and write on top of what they read, until stop is called.
// Every value is written once, so a value stands for a version on all nodes.
func race(t *testing.T, doors []door, r register, deletes bool) *history {
	running, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	h := &history{register: r, stop: func() { cancel(); clients.Wait() }}
	t.Cleanup(h.stop)
	for client := range 2 * len(doors) {
		d := doors[client%len(doors)]
		clients.Go(func() {
			for turn := 0; running.Err() == nil; turn++ {
				time.Sleep(rand.N(60 * time.Millisecond))
				saw, read := r.read(t.Context(), d)
				h.add(read)
				if read.outcome() != done {
					time.Sleep(lookAt)
					continue
				}
				value := fmt.Sprintf("c%d.%d", client, turn)
				if deletes && saw.value != absent && rand.N(8) == 0 {
					value = absent
				}
				h.add(r.write(t.Context(), d, saw, value))
			}
		})
	}
	return h
}

func (h *history) add(o operation) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.operations = append(h.operations, o)
}

func (h *history) where(wanted func(operation) bool) (some []operation) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, o := range h.operations {
		if wanted(o) {
			some = append(some, o)
		}
	}
	return some
}

// awaitWrites waits until each of some nodes has accepted n writes that began after this call.
func (h *history) awaitWrites(t *testing.T, n int, nodes ...string) {
	t.Helper()
	since := time.Now()
	for _, node := range nodes {
		testenv.Within(t, patience, fmt.Sprintf("%s accepts %d writes of %s", node, n, h.name), func() error {
			all := h.where(func(o operation) bool { return o.node == node && o.began.After(since) })
			if len(slices.DeleteFunc(slices.Clone(all), func(o operation) bool { return !o.writes() || o.outcome() != done })) < n {
				return fmt.Errorf("%s; the last: %v", tally(all), all[max(0, len(all)-2):])
			}
			return nil
		})
	}
}

// finish stops the clients and returns the whole history, which ends with the value that all nodes have.
func (h *history) finish(t *testing.T, doors []door) []operation {
	t.Helper()
	h.stop()
	h.add(h.settled(t, doors))
	t.Logf("%s: %s", h.name, tally(h.operations))
	if odd := h.where(func(o operation) bool { return o.outcome() == unexpected }); len(odd) > 0 {
		t.Errorf("%d answers that no client should get, such as %v", len(odd), odd[0])
	}
	return h.operations
}

func tally(operations []operation) string {
	counts := map[string]int{}
	for _, o := range operations {
		counts[o.method+" "+o.status()]++
	}
	var parts []string
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprintf("%d x %s", counts[kind], kind))
	}
	return strings.Join(parts, ", ")
}
