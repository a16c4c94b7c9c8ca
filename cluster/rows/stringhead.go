package rows

import (
	"errors"
	"fmt"
)

// An operation that needs no string loads the heads of its keys: see "Heads" in docs/design/storage.md. Such a state looks like that of a
// detached string. But there is no string row, so the string is loaded from the key row, and is stored in it again.

// StringHead appends the key row under an engine key, with the length of its string in place of the bytes. It returns nil if the key
// row must be read as usual, and always if the key has a string row or elements. It is called like Reader.Get.
type StringHead func(dst, key []byte) []byte

// errLostString is no ErrCorrupt, so that the host discards the batch.
var errLostString = errors.New("rows: a write keeps a string that cannot be read")

// readStringHead reads the head under s.key, if a head may do. It returns what is left of room.
func (key Key) readStringHead(s *Scratch, room []byte) (left []byte, found bool) {
	if !s.stringHeads || key.opts.StringHead == nil {
		return room, false
	}
	head := key.opts.StringHead(room, s.key)
	if head == nil || key.state.Row.DecodeRowIn(key.state.Arena, head) != nil {
		return room, false
	}
	if cap(head) == cap(room) {
		room = head[len(head):]
	}
	return room, true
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
