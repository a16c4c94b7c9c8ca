package object

import (
	"errors"
	"reflect"
	"testing"
)

func TestBundleKeepsItsWrites(t *testing.T) {
	want := []Write{{Key: []byte("key1"), Row: []byte("row1")}, {Key: []byte("key"), Row: []byte("row1")}, {Key: []byte("key")}, {Key: []byte("x"), Row: []byte("r")}}
	var b Bundler
	var u Unbundler
	for range 2 {
		for _, w := range want {
			b.Add(w.Key, w.Row)
		}
		bundle := b.Flush(nil)[0]
		if got, err := u.Writes(bundle.Row); err != nil || !IsBundle(bundle) || !reflect.DeepEqual(got, want) {
			t.Fatalf("got %v, %v", got, err)
		}
		for n := range bundle.Row {
			if _, err := u.Writes(bundle.Row[:n]); !errors.Is(err, ErrCorrupt) {
				t.Errorf("the first %d bytes: %v", n, err)
			}
		}
	}
}
