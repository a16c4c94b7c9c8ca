package codec

import (
	"errors"
	"fmt"
	"testing"
)

var errBad = errors.New("bad")

func readAll(b []byte) (string, error) {
	r := NewReader(b, errBad)
	got := fmt.Sprintf("%x %x %x %x %d %s", r.Uint8(), r.Uint16(), r.Uint32(), r.Uint64(), r.Uvarint(300), r.Bytes())
	return got, r.End()
}

func TestFields(t *testing.T) {
	b := []byte("\x01\x02\x03\x04\x05\x06\x07\x08\x09\x0a\x0b\x0c\x0d\x0e\x0f\xac\x02\x02hi")
	if got, err := readAll(b); err != nil || got != "1 203 4050607 8090a0b0c0d0e0f 300 hi" {
		t.Errorf("%s, %v", got, err)
	}
	for n := range b {
		if _, err := readAll(b[:n]); !errors.Is(err, errBad) {
			t.Errorf("first %d bytes: %v", n, err)
		}
	}
	if _, err := readAll(append(b, 0)); !errors.Is(err, errBad) {
		t.Errorf("a byte left over: %v", err)
	}
}

func TestBadCounts(t *testing.T) {
	for name, b := range map[string]string{
		"not the shortest form": "\x81\x00........", "above the limit": "\x04................", "more than the bytes hold": "\x03...",
		"overflow": "\xff\xff\xff\xff\xff\xff\xff\xff\xff\x7f",
	} {
		r := NewReader([]byte(b), errBad)
		if n := r.Count(2, 3); n != 0 || !errors.Is(r.Err(), errBad) {
			t.Errorf("%s: %d, %v", name, n, r.Err())
		}
	}
}

func TestFirstErrorStays(t *testing.T) {
	first := errors.New("first")
	r := NewReader([]byte{1}, errBad)
	r.Fail(first)
	if v := r.Uint8(); v != 0 || !errors.Is(r.End(), first) {
		t.Errorf("%d, %v", v, r.Err())
	}
}
