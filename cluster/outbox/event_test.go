package outbox

import (
	"fmt"
	"slices"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

func TestFilter(t *testing.T) {
	for _, c := range []struct {
		filter Filter
		want   []string
	}{
		{Filter{DB: 9, Classes: ClassExpired}, []string{"expired 0 user:1", "expired 1 "}},
		{Filter{DB: 1, Classes: ClassExpired | ClassHash}, []string{"expired 0 user:1", "hexpired 0 cart", "hexpired 0 user"}},
		{Filter{DB: 9, Classes: ClassExpired | ClassHash, Prefixes: []string{"user:", "cart"}}, []string{"expired 0 user:1", "hexpired 0 cart"}},
		{Filter{DB: 9, Classes: ClassGeneric}, []string{"del 0 user", "flush 2 256-511"}},
		{Filter{DB: 1, Classes: ClassGeneric, Prefixes: []string{"none"}}, []string{"flush 2 256-511", "flush 9 256-511"}},
	} {
		all := Events{Filter: &c.filter}
		all.Add(ClassExpired, "expired", object.KeyRef{Name: []byte("user:1")})
		all.Add(ClassExpired, "expired", object.KeyRef{DB: 1})
		all.AddExpiredFields(object.KeyRef{Name: []byte("cart")}, false)
		all.AddExpiredFields(object.KeyRef{Name: []byte("user")}, true)
		all.AddFlush(object.DBSetOf(2, 9), 256, 511)
		events, err := ParseEvents(nil, all.Payload)
		var got []string
		for _, e := range events {
			if first, last, ok := e.Flushed(); ok {
				e.Key.Name = fmt.Appendf(nil, "%d-%d", first, last)
			}
			got = append(got, fmt.Sprintf("%s %d %s", e.Name, e.Key.DB, e.Key.Name))
		}
		if err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%+v: %q, %v; want %q", c.filter, got, err, c.want)
		}
	}
}

// A payload that parses has exactly the bytes of its events.
func FuzzParseEvents(f *testing.F) {
	payload := []byte("\x03set\x01\x03key\x03del\x00\x00")
	for n := range len(payload) + 1 {
		f.Add(payload[:n])
	}
	f.Fuzz(func(t *testing.T, payload []byte) {
		events, err := ParseEvents(nil, payload)
		var again []byte
		for _, e := range events {
			again = e.Append(again)
		}
		if (err == nil) != slices.Equal(again, payload) {
			t.Errorf("%q became %q: %v", payload, again, err)
		}
	})
}

func TestValuesNeverRefuseAWrite(t *testing.T) {
	const events = 100
	all, value := Events{Filter: &Filter{DB: 9, Classes: ClassExpired}}, Value(appendBytes(appendBytes(nil, stringField), make([]byte, 1<<20)))
	for range events {
		all.AddWithValue(ClassExpired, "expired", object.KeyRef{DB: 3, Name: []byte("k")}, value)
	}
	got, err := ParseEvents(nil, all.Payload)
	if err != nil || all.Err() != nil || len(got) != events {
		t.Fatalf("%d events: %v, %v", len(got), err, all.Err())
	}
	if first, last := got[0], got[events-1]; first.Key.DB != 3 || string(first.Value) != string(value) || last.Key.DB != 3 || last.Value != nil {
		t.Errorf("the first event has %d bytes in database %d, and the last event %d bytes", len(first.Value), first.Key.DB, len(last.Value))
	}
}
