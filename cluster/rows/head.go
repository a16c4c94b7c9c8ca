package rows

import (
	"errors"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// The removal of an expired collection needs none of its elements. So it loads the key's head, if the packed elements may be in a storage
// tier. Zeros stand in for the pack: they give the row its stored size, and do not decode. See "Expiry" in docs/design/tier.md.
//
// Invariant: such a state is stored only under a tombstone that covers the whole pack.

// PackedHead returns the key row under an engine key without its packed elements, and their length in bytes. A length of 0 says that the
// row must be read as usual. It may be called at any time, and does not keep key.
type PackedHead func(key []byte) (head object.KeyRow, packBytes int)

var errLacksPack = errors.New("rows: a write would lose packed elements that it has not loaded")

// lacksPack reports whether a row was loaded from its head. The second byte of a real pack is the length of a sub.
func lacksPack(r *object.KeyRow) bool { return len(r.Packed) > 1 && r.Packed[1] == 0 }

// coversElements reports whether the summaries prove that no element is later than a clear.
func coversElements(clear object.Stamp, r *object.KeyRow) bool {
	later := func(s object.Summary) bool { return clear.Before(object.MaxOf(s.Floor, s.Latest)) }
	return len(r.Summaries) > 0 && !slices.ContainsFunc(r.Summaries, later)
}

// HeadSuffices reports whether a key has expired up to clears, with all its elements. Look comes first.
func HeadSuffices(k *object.KeyState, clears object.Stamp) bool {
	return k.ExpiryPassed() && !clears.Before(k.Clear) && coversElements(k.Clear, &k.Row)
}

// readHead reads the head under s.key if the key has expired up to s.Clears, with all its elements. It reports whether it has.
func (key Key) readHead(to *object.KeyRow, s *Scratch) bool {
	head, packBytes := key.opts.PackedHead(s.key)
	if packBytes == 0 {
		return false
	}
	k := object.KeyState{Row: head, Database: key.host.Database(key.ref.DB)}
	k.Look(key.host.Now())
	if !HeadSuffices(&k, s.Clears) {
		return false
	}
	head.Packed = make(object.Pack, packBytes)
	*to = head
	return true
}

// loadPack completes a head before in is merged, which may be a late PERSIST. REQUIRES: the head was loaded in this step.
func (key Key) loadPack(in *object.KeyState) error {
	r := &key.state.Row
	if !lacksPack(r) || len(in.Elements) == 0 && coversElements(in.Row.Tombstone, r) {
		return nil
	}
	var stored object.KeyRow
	if err := Read(key.host, key.rowKey(nil), &stored); err != nil {
		return fmt.Errorf("read packed elements: %w", err)
	}
	if len(stored.Packed) != len(r.Packed) {
		return fmt.Errorf("%w: a key row differs from its head", object.ErrCorrupt)
	}
	r.Packed = stored.Packed
	return nil
}

// dropUnloadedPack prepares a state for Put, if it was loaded from a head.
func dropUnloadedPack(k *object.KeyState) error {
	if !lacksPack(&k.Row) {
		return nil
	}
	if !coversElements(k.Row.Tombstone, &k.Row) {
		return errLacksPack
	}
	k.Row.Packed = object.Pack{}
	return nil
}

// An operation that needs no string loads the heads of its keys: see "Heads" in docs/design/storage.md. Such a state looks like that of a
// detached string. But if there is no string row, the string is loaded from the key row, and is stored again.

// StringHead appends the head of the key row under an engine key: see object.KeyRow.AppendHead. It returns nil if the key
// row must be read as usual, and always if the key has elements. It is called like Reader.Get.
type StringHead func(dst, key []byte) []byte

// errLostString is no ErrCorrupt, so that the host discards the batch.
var errLostString = errors.New("rows: a write keeps a string that cannot be read")

// readStringHead reads the head under s.key, if a head may do. It returns what is left of room.
func (key Key) readStringHead(s *Scratch, room []byte) (left []byte, found, hasStringRow bool) {
	if !s.stringHeads {
		return room, false, false
	}
	head := key.opts.StringHead(room, s.key)
	row, hasStringRow := object.CutHead(head)
	if head == nil || key.state.Row.DecodeRowIn(key.state.Arena, row) != nil {
		return room, false, false
	}
	if cap(head) == cap(room) {
		room = head[len(head):]
	}
	return room, true, hasStringRow
}

// loadKeptString prepares a state for Put, if it was loaded from a head and still has its string.
func (key Key) loadKeptString(w Write) error {
	if key.state.Row.Value.Unloaded == 0 || !Changed(key.state) || w.Scratch.loaded[w.Index].detached {
		return nil
	}
	if err := key.LoadString(w.Scratch); err != nil {
		return fmt.Errorf("%w: %s", errLostString, err.Error())
	}
	return nil
}
