package lookup

import (
	"bytes"
	"encoding/hex"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/rondokv/rondo/datatype/object"
)

func rowKey(name int, sub string) []byte {
	return object.AppendRowKey(nil, object.Secret{}, 1, object.KeyRef{DB: 2, Name: []byte(strconv.Itoa(name))}, []byte(sub))
}

func propertyOf(t *testing.T, c sstable.BlockPropertyCollector, keys ...[]byte) []byte {
	t.Helper()
	slices.SortFunc(keys, bytes.Compare)
	for _, key := range keys {
		if err := c.AddPointKey(sstable.InternalKey{UserKey: key}, nil); err != nil {
			t.Fatal(err)
		}
	}
	property, err := c.FinishDataBlock(nil)
	if err != nil {
		t.Fatal(err)
	}
	return property
}

func TestFilterAcceptsEveryBlockInItsRange(t *testing.T) {
	random, c := rand.New(rand.NewPCG(1, 2)), NewBlockCollector()
	parts := []string{"\x00", "\x05", "\xff", strings.Repeat("\x05", subBytes-1)}
	draw := func() []byte {
		sub := ""
		for range random.IntN(5) {
			sub += parts[random.IntN(len(parts))]
		}
		return rowKey(random.IntN(2), sub)
	}
	for range 20_000 {
		keys, span := [][]byte{draw(), draw(), draw()}, object.Span{Lo: draw(), Hi: draw()}
		property, f := propertyOf(t, c, keys...), NewBlockFilter(span.Lo, span.Hi)
		if f != nil && slices.ContainsFunc(keys, span.Has) && !f.matches(property) {
			t.Fatalf("a read of %x skips the block %x", span, keys)
		}
	}
}

func TestFalseMatchesAreRare(t *testing.T) {
	const stored, absent = 30, 40_000
	var keys [][]byte
	for n := range stored {
		keys = append(keys, rowKey(n, ""), rowKey(n, "\x05a"))
	}
	property, keyRows := propertyOf(t, NewBlockCollector(), keys...), 0
	for n := stored; n < stored+absent; n++ {
		if NewBlockFilter(object.ElementRange(rowKey(n, ""))).matches(property) {
			t.Errorf("the elements of key %d match", n)
		}
		if NewBlockFilter(rowKey(n, ""), rowKey(n, "\x00")).matches(property) {
			keyRows++
		}
	}
	if keyRows > 2*absent*stored>>16 {
		t.Errorf("%d of %d absent key rows match", keyRows, absent)
	}
}

func TestFilterAcceptsMalformedProperties(t *testing.T) {
	for _, property := range []string{"", "\x80", "\x01a", "\x00has", "\x00hash", "\x00hash\x02a", "\x00hash\x01a"} {
		if !NewBlockFilter(rowKey(1, ""), rowKey(1, "\xff")).matches([]byte(property)) {
			t.Errorf("%q is skipped", property)
		}
	}
}

// Tables store these bytes. If they changed under the same name, stored rows would not be found.
func TestPropertyBytes(t *testing.T) {
	const want = "01be825c89be82020361005c89be8202046118046262626262626262626262626262626262626262626262"
	property := propertyOf(t, NewBlockCollector(), rowKey(1, ""), rowKey(1, "\x03a"), rowKey(1, "\x04a"), rowKey(1, "\x04"+strings.Repeat("b", 40)))
	if got := hex.EncodeToString(property); BlockProperty != "rondo.BlockKeys1" || got != want {
		t.Errorf("%s is %s", BlockProperty, got)
	}
}
