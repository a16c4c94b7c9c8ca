package storetest

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/rondokv/rondo/objectstore"
)

// Run checks the contract of objectstore.Store.
func Run(t *testing.T, s objectstore.Store) {
	ctx := t.Context()
	if _, err := s.Get(ctx, "files/no/such"); !errors.Is(err, objectstore.ErrAbsent) {
		t.Errorf("get of an absent key: %v", err)
	}
	if err := s.Probe(ctx, "files/no/such"); !errors.Is(err, objectstore.ErrAbsent) {
		t.Errorf("probe of an absent key: %v", err)
	}
	check(t, s.Remove(ctx, "files/no/such"))
	check(t, s.Put(ctx, "filesystem/x", 1, strings.NewReader("x")))
	data := make([]byte, 2*objectstore.PartBytes+1)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	const key = "files/ab/x"
	broken := errors.New("broken")
	for _, size := range []int64{0, 1, objectstore.PartBytes, objectstore.PartBytes + 1, 2*objectstore.PartBytes + 1, 7} {
		check(t, s.Put(ctx, key, size, bytes.NewReader(data[:size])))
		check(t, s.Probe(ctx, key))
		// A reader that fails, even after its last byte, leaves the key as it was.
		for _, good := range []int64{size / 2, size} {
			if err := s.Put(ctx, key, size, io.MultiReader(bytes.NewReader(make([]byte, good)), iotest.ErrReader(broken))); !errors.Is(err, broken) {
				t.Errorf("put of %d bytes that fails after %d: %v", size, good, err)
			}
		}
		if got := read(t, s, key); !bytes.Equal(got, data[:size]) {
			t.Errorf("put %d bytes, and got %d others", size, len(got))
		}
		if all := must(s.List(ctx, "files")); len(all) != 1 || all[0].Key != key || all[0].Size != size || all[0].Modified.IsZero() {
			t.Errorf("list after a put of %d bytes: %v", size, all)
		}
	}
	for _, size := range []int64{2, 4} {
		if s.Put(ctx, key, size, strings.NewReader("abc")) == nil {
			t.Errorf("3 bytes were stored as %d", size)
		}
	}
	want := []string{"backups/a@1/x.json", "backups/a@1/y.json", "backups/b@2/x.json"}
	for _, key := range want {
		check(t, s.Put(ctx, key, 1, strings.NewReader("x")))
	}
	for after, rest := range map[string][]string{"": want[:2], want[0]: want[1:], "backups/a@1/y": want[1:], "backups/a@1/~": want[2:], want[2]: nil} {
		var got []string
		check(t, s.Walk(ctx, "backups", after, func(e objectstore.Entry) bool { got = append(got, e.Key); return len(got) < 2 }))
		if !slices.Equal(got, rest) {
			t.Errorf("two keys after %q: %q; want %q", after, got, rest)
		}
	}
	check(t, s.Walk(ctx, "no/such", "", func(objectstore.Entry) bool { return true }))
	check(t, s.Sweep(ctx, "files/", time.Now().Add(time.Hour)))
	for ; len(want) > 0; want = want[1:] {
		if got := Keys(s, "backups"); !slices.Equal(got, want) {
			t.Errorf("list: %q; want %q", got, want)
		}
		check(t, s.Remove(ctx, want[0]))
	}
	if got := Keys(s, "backups"); got != nil {
		t.Errorf("left: %q", got)
	}
	for _, key := range s.RemoveBatch(ctx, []string{key, "files/no/such"}) {
		check(t, s.Remove(ctx, key))
	}
	if got := Keys(s, "files"); got != nil || Keys(s, "filesystem") == nil {
		t.Errorf("a batch has left %q, or has deleted another key", got)
	}
	ended, cancel := context.WithCancel(ctx)
	cancel()
	if _, err := s.List(ended, "files"); err == nil {
		t.Error("a listing that was cancelled looks complete")
	}
}

// Keys returns the sorted keys below dir.
func Keys(s objectstore.Store, dir string) (keys []string) {
	for _, e := range must(s.List(context.Background(), dir)) {
		keys = append(keys, e.Key)
	}
	slices.Sort(keys)
	return keys
}

func read(t *testing.T, s objectstore.Store, key string) []byte {
	body := must(s.Get(t.Context(), key))
	defer body.Close()
	return must(io.ReadAll(body))
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
