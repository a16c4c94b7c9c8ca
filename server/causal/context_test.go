package causal

import (
	"bytes"
	"encoding/base64"
	"math"
	"slices"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

var (
	secret = object.Secret{K0: 1, K1: 2}
	cart   = object.KeyRef{DB: 3, Name: []byte("cart:1")}
	dots   = []object.Dot{
		{Actor: object.Stamp{HLC: 5, Node: 7, Inc: 1}, Seq: 300},
		{Actor: object.Stamp{HLC: 1 << 60, Node: math.MaxUint64, Inc: 2}},
	}
)

// Clients keep contexts across an upgrade, so the text of version 1 must not change.
func TestTextOfVersion1(t *testing.T) {
	const text = "AQAAAAAAAAAFBwGsAhAAAAAAAAAA____________AQIACI8ubZupOYss93weU2HEIg"
	if got := Seal(secret, cart, dots); string(got) != text {
		t.Errorf("sealed as %s", got)
	}
	if got, bad := Open(secret, cart, []byte(text)); bad != "" || !slices.Equal(got, dots) {
		t.Errorf("opened as %v, %q", got, bad)
	}
}

func TestDamageIsRefused(t *testing.T) {
	for n := range len(dots) + 1 {
		text := Seal(secret, cart, dots[:n])
		refused := func(damaged []byte) {
			if got, bad := Open(secret, cart, damaged); bad == "" && !bytes.Equal(damaged, text) {
				t.Fatalf("%q, made from %s, is opened as %v", damaged, text, got)
			}
		}
		for i := range text {
			refused(text[:i+1])
			refused(text[i:])
			for b := range 256 {
				refused(slices.Concat(text[:i], []byte{byte(b)}, text[i+1:]))
				refused(slices.Concat(text[:i+1], []byte{byte(b)}, text[i+1:]))
			}
		}
	}
	if _, bad := Open(secret, cart, bytes.Repeat([]byte("A"), MaxText+4)); bad != ErrTooLong {
		t.Errorf("an oversized text: %q", bad)
	}
}

func TestForeignContextIsRefused(t *testing.T) {
	for name, text := range map[string][]byte{
		"key":                       Seal(secret, object.KeyRef{DB: 3, Name: []byte("cart:2")}, dots),
		"database":                  Seal(secret, object.KeyRef{DB: 4, Name: cart.Name}, dots),
		"first half of the secret":  Seal(object.Secret{K0: 9, K1: 2}, cart, dots),
		"second half of the secret": Seal(object.Secret{K0: 1, K1: 9}, cart, dots),
	} {
		if _, bad := Open(secret, cart, text); bad != ErrForeign {
			t.Errorf("another %s: %q", name, bad)
		}
	}
}

// FuzzOpen also seals its input, to reach the code behind the seal.
func FuzzOpen(f *testing.F) {
	for _, seed := range [][]object.Dot{nil, dots, {dots[1], dots[0]}, {dots[0], dots[0]}, {{Seq: 1}}} {
		text := Seal(secret, cart, seed)
		b, _ := base64.RawURLEncoding.AppendDecode(nil, text)
		f.Add(text)
		f.Add(b[:len(b)-sealSize])
		f.Add(b[:len(b)-sealSize-1])
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, text := range [][]byte{b, base64.RawURLEncoding.AppendEncode(nil, slices.Concat(b, sealOf(secret, cart, b)))} {
			got, bad := Open(secret, cart, text)
			if bad != "" || len(text) == 0 {
				continue
			}
			if again := Seal(secret, cart, got); !bytes.Equal(again, text) {
				t.Fatalf("%q and %q are the same context", text, again)
			}
			for i := range got {
				if got[i].Actor.IsZero() || i > 0 && !got[i-1].Actor.Before(got[i].Actor) {
					t.Fatalf("%q has dots out of order: %v", text, got)
				}
			}
		}
	})
}
