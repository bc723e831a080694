package images

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"holon/node/core"
	"holon/node/image"
	"holon/runtime"
	"holon/runtime/runtimetest"
)

func newSteward(t *testing.T) (*steward, *runtimetest.ImageStore) {
	store := runtimetest.NewImageStore()
	return &steward{
		books: openBooks(store, filepath.Join(t.TempDir(), "ledger"), slog.New(slog.DiscardHandler)), cleaner: store,
		leaving: map[string]time.Time{}, logins: map[string][]core.SealedUse{},
	}, store
}

// Both nodes have their answer before either removes, which is the worst order.
func TestTwoNodesDoNotRelyOnEachOther(t *testing.T) {
	var nodes [2]*steward
	var id string
	var began, answered, done sync.WaitGroup
	began.Add(2)
	answered.Add(2)
	for i := range nodes {
		s, store := newSteward(t)
		nodes[i], id = s, store.Add("app:1", []byte("built"))
		s.vouchers = func(ctx context.Context, id string) []image.Voucher {
			began.Done()
			began.Wait()
			v, _ := nodes[1-i].Vouch(ctx, id)
			answered.Done()
			answered.Wait()
			return []image.Voucher{v}
		}
	}
	for _, s := range nodes {
		done.Go(func() {
			if err := s.Remove(t.Context(), image.Removal{ID: id, Whole: true, NeedCopy: true}); !errors.Is(err, errLastCopy) {
				t.Errorf("the removal ended with %v", err)
			}
		})
	}
	done.Wait()
	for _, s := range nodes {
		if v, err := s.Vouch(t.Context(), id); err != nil || v.Disk == "" {
			t.Errorf("afterwards a node says %+v, %v", v, err)
		}
	}
}

func TestPrivateRegistryIsAskedWithThePodsSecret(t *testing.T) {
	s, store := newSteward(t)
	store.Password = "secret"
	store.SetRegistry(map[string][]byte{"app:1": []byte("private")})
	s.auths = func(sealed []core.SealedUse, _ string) []runtime.Auth {
		return []runtime.Auth{{Password: "secret"}}[:len(sealed)]
	}
	if _, err := s.books.PullImage(t.Context(), "app:1", runtime.Auth{Password: "secret"}); err != nil {
		t.Fatal(err)
	}
	i, _ := s.books.FindImage(t.Context(), "app:1")
	if s.askRegistry(t.Context(), i) == nil {
		t.Error("a registry that refuses counts as having the image")
	}
	s.noteLogins(core.Order{Sealed: []core.SealedUse{{ForPull: true}}}, runtime.Spec{Containers: []runtime.Container{{Image: "app:2"}}})
	if err := s.askRegistry(t.Context(), i); err != nil {
		t.Error(err)
	}
}

func TestLedgerOfALaterVersionIsLeftAlone(t *testing.T) {
	path, later := filepath.Join(t.TempDir(), "ledger"), `{"version":99}`
	if err := os.WriteFile(path, []byte(later), 0o600); err != nil {
		t.Fatal(err)
	}
	store := runtimetest.NewImageStore()
	store.SetRegistry(map[string][]byte{"app:1": []byte("new")})
	_, err := openBooks(store, path, slog.New(slog.DiscardHandler)).PullImage(t.Context(), "app:1", runtime.Auth{})
	if text, _ := os.ReadFile(path); err != nil || string(text) != later {
		t.Errorf("%s, %v", text, err)
	}
}
