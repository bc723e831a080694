package api

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"holon/crdt/state"
	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/testnet/testenv"
)

const mapsPath = "/api/v1/configmaps"

// watched is a Source that says when it is looked at.
type watched struct {
	cache.Decoded
	look func()
}

func (w *watched) Value(cache.Key) map[string]any {
	w.look()
	return w.Decoded
}

// addMaps has the cache show so many ConfigMaps, and look called for each look at one.
func (f *fixture) addMaps(count, bytes int, look func()) {
	var objects []cache.Object
	for i := range count {
		k := cache.Key{Resource: state.ConfigMaps, Namespace: "default", Name: fmt.Sprintf("m%05d", i)}
		objects = append(objects, cache.Object{Key: k, Source: &watched{cache.Decoded{
			"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]any{"name": k.Name, "namespace": k.Namespace, "uid": k.Name},
			"data": map[string]any{"text": strings.Repeat("x", bytes)},
		}, look}})
	}
	check(f.t, f.cache.Apply(objects, nil))
}

// occupy takes all turns, until free is called.
func (l *lists) occupy() (free func()) {
	for range cap(l.turns) {
		l.turns <- struct{}{}
	}
	return func() {
		for range cap(l.turns) {
			l.endTurn()
		}
	}
}

// await waits until so many requests wait for so many different lists.
func (l *lists) await(t *testing.T, readers, different int) {
	t.Helper()
	testenv.Eventually(t, fmt.Sprintf("%d requests wait for %d lists", readers, different), func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		n := 0
		for _, c := range l.waiting {
			n += c.readers
		}
		return testenv.Unless(n == readers && len(l.waiting) == different, n, len(l.waiting))
	})
}

// Who waits for the same list gets it together, made once; who asks for another one does not.
func TestEqualListsAreMadeOnce(t *testing.T) {
	f := serve(t)
	f.server.small.patience = time.Minute
	var looks atomic.Int64
	f.addMaps(10, 10, func() { looks.Add(1) })
	f.do("GET", mapsPath, "").want(t, 200)
	alone := looks.Swap(0)

	free := f.server.small.occupy()
	const each = 20
	paths := []string{mapsPath, mapsPath + "?limit=3", "/api/v1/namespaces/default/configmaps", mapsPath + "?pretty=1"}
	answers := make([][]string, len(paths))
	var all sync.WaitGroup
	for i, path := range paths {
		answers[i] = make([]string, each)
		for j := range each {
			all.Go(func() { answers[i][j] = f.do("GET", path, "").body })
		}
	}
	f.server.small.await(t, each*len(paths), len(paths))
	mustAdd(t, f.cache, "late")
	free()
	all.Wait()
	for i, path := range paths {
		if same := slices.Compact(answers[i]); len(same) != 1 || !strings.Contains(same[0], `"ConfigMapList"`) {
			t.Errorf("%s: %d different answers, the first %.200q", path, len(same), same[0])
		}
	}
	if !strings.Contains(answers[0][0], `"late"`) {
		t.Error("who waits for a list gets a state from before it was begun with")
	}
	if n, most := looks.Load(), alone*int64(len(paths)); n > most {
		t.Errorf("%d looks at objects for %d lists of %d kinds, %d would do", n, each*len(paths), len(paths), most)
	}
	if l := f.server.small; l.held != 0 || len(l.waiting) != 0 || len(l.turns) != 0 {
		t.Errorf("nobody reads any more, and %d bytes, %d lists and %d turns are still taken", l.held, len(l.waiting), len(l.turns))
	}
}

func mustAdd(t *testing.T, c *cache.Cache, name string) {
	t.Helper()
	check(t, c.Apply([]cache.Object{{Key: cache.Key{Resource: state.ConfigMaps, Namespace: "default", Name: name}, Source: cache.Decoded{
		"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]any{"name": name, "namespace": "default", "uid": name},
	}}}, nil))
}

// Whatever looks at many objects does so in its turn, and in no other's.
func TestManyObjectsAreLookedAtInTurns(t *testing.T) {
	f := serve(t)
	large := f.server.large
	var outside atomic.Int64
	f.addMaps(smallMax+1, 10, func() {
		if len(large.turns) == 0 {
			outside.Add(1)
		}
	})
	for _, path := range []string{
		mapsPath, mapsPath + "?labelSelector=a%3Db&limit=1", mapsPath + "?pretty=1", mapsPath + "?watch=1&timeoutSeconds=1",
	} {
		outside.Store(0)
		f.do("GET", path, "").want(t, 200)
		if n := outside.Load(); n > 0 {
			t.Errorf("%s looks at %d objects out of turn", path, n)
		}
	}
}

// A list that finds no processor is refused after a while, and whatever is small is answered
// all the same.
func TestBusyWithLists(t *testing.T) {
	f := serve(t)
	large := f.server.large
	large.patience = time.Millisecond
	f.addMaps(smallMax+1, 10, func() {})
	free := large.occupy()
	a := f.do("GET", mapsPath, "").want(t, 429, "TooManyRequests", "as many lists as it has processors for")
	if a.header.Get("Retry-After") != "1" {
		t.Errorf("headers %v", a.header)
	}
	for _, path := range []string{mapsPath + "?limit=500", "/api/v1/namespaces/default/configmaps/m00001", "/api/v1/namespaces/other/configmaps", "/api/v1/nodes"} {
		f.do("GET", path, "").want(t, 200)
	}

	// Clients of Kubernetes come again by themselves.
	refused := sync.OnceFunc(free)
	f.config.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return tripper(func(r *http.Request) (*http.Response, error) {
			resp, err := next.RoundTrip(r)
			if err == nil && resp.StatusCode == http.StatusTooManyRequests {
				refused()
			}
			return resp, err
		})
	})
	kube, err := kubernetes.NewForConfig(rest.CopyConfig(f.config))
	check(t, err)
	list, err := kube.CoreV1().ConfigMaps("").List(f.ctx, metav1.ListOptions{})
	check(t, err)
	if len(list.Items) <= smallMax {
		t.Errorf("%d objects", len(list.Items))
	}
}

type tripper func(*http.Request) (*http.Response, error)

func (f tripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// Who asks for large lists without end has room left for the rest of his requests.
func TestLargeListsTakeSeats(t *testing.T) {
	f := serve(t)
	f.addMaps(smallMax+1, 10, func() {})
	for f.server.seats.take(access.Admin) == nil {
	}
	f.do("GET", mapsPath, "").want(t, 429, "of user")
	f.do("GET", "/api/v1/nodes", "").want(t, 200)
	f.server.seats.release(access.Admin)
	f.do("GET", mapsPath, "").want(t, 200)
	f.do("GET", mapsPath, "").want(t, 200) // the first has given his back
}

// All readers of a list get the same bytes, however far they are apart, and no more of it is
// held than two parts.
func TestPartsOfAList(t *testing.T) {
	f := serve(t)
	l := f.server.large
	const objects, size = 40, partBytes / 8
	f.addMaps(objects, size, func() {})
	kind := kinds.Builtin().Named(state.ConfigMaps)
	read := func() (*listing, error) {
		found, _ := f.cache.List(state.ConfigMaps, "")
		return f.server.listing(kind, form{}, found, metav1.ListMeta{})
	}
	c, err := l.get(f.ctx, wish{kind: kind}, read)
	check(t, err)
	all := func() (text string, parts int) {
		for from, more := 0, true; more; more = from != 0 {
			data, next, err := c.part(from)
			check(t, err)
			text, from, parts = text+string(data), next, parts+1
			if l.held > partsKept*(partBytes+2*size) {
				t.Errorf("%d bytes are held", l.held)
			}
		}
		return text, parts
	}
	first, parts := all()
	second, _ := all() // what this one begins with is not there any more
	if parts < 2*partsKept || first != second || strings.Count(first, `"kind":"ConfigMap"`) < objects {
		t.Errorf("%d parts, the same: %v", parts, first == second)
	}
	if body := f.do("GET", mapsPath, "").want(t, 200).body; strings.Count(body, `"kind":"ConfigMap"`) != strings.Count(first, `"kind":"ConfigMap"`) {
		t.Error("the API lists something else")
	}

	// While clients hold too much, nothing new is begun with.
	l.room = 1
	if _, err := l.get(f.ctx, wish{kind: kind}, read); err == nil || !strings.Contains(err.Error(), "still reading") {
		t.Errorf("got %v", err)
	}
	l.leave(wish{kind: kind}, c)
	again, err := l.get(f.ctx, wish{kind: kind}, read)
	check(t, err)
	l.leave(wish{kind: kind}, again)
	if l.held != 0 {
		t.Errorf("nobody reads any more, and %d bytes are held", l.held)
	}
}

// A bug in one object ends the lists that have it, and takes no turn with it.
func TestAPanicEndsAListOnly(t *testing.T) {
	f := serve(t)
	f.server.small.patience = time.Minute
	var broken atomic.Bool
	broken.Store(true)
	f.addMaps(1, 10, func() {
		if broken.Load() {
			panic("planted")
		}
	})
	free := f.server.small.occupy()
	var all sync.WaitGroup
	codes := make([]int, 5)
	for i := range codes {
		all.Go(func() { codes[i] = f.do("GET", mapsPath, "").code })
	}
	f.server.small.await(t, len(codes), 1)
	free()
	all.Wait()
	if slices.ContainsFunc(codes, func(code int) bool { return code != http.StatusInternalServerError }) {
		t.Errorf("answers %v", codes)
	}
	broken.Store(false)
	f.do("GET", mapsPath, "").want(t, 200)
}
