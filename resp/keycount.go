package resp

import (
	"bytes"
	"strconv"
)

// Where the specs of a command do not find its keys, Redis reads their number once more, as C's atoi does: 1.5 is 1, and so is " 1x". The
// command itself refuses such a number; COMMAND GETKEYS answers by it.

// countedKeyRefs returns the keys of a command that says how many it has, read so. Like Redis it gives no flags, and a key that is written
// comes last.
func (c *Command) countedKeyRefs(args [][]byte) (refs []KeyRef, ok bool) {
	for i := range c.KeySpecs {
		s := &c.KeySpecs[i]
		if !s.Find.NumKeys {
			continue
		}
		first := s.Begin.Index + s.Find.FirstKey
		n := leadingInt(args[s.Begin.Index+s.Find.NumKeysAt])
		if n < 1 || n > len(args)-first {
			return nil, false
		}
		for pos := first; pos < first+n; pos++ {
			refs = append(refs, KeyRef{Pos: pos})
		}
	}
	for i := range c.KeySpecs {
		if s := &c.KeySpecs[i]; !s.Find.NumKeys && refs != nil {
			refs = append(refs, KeyRef{Pos: s.Begin.Index})
		}
	}
	return refs, refs != nil
}

// leadingInt reads the integer at the beginning of b; 0 if there is none.
func leadingInt(b []byte) int {
	b = bytes.TrimLeft(b, whiteSpace)
	rest := bytes.TrimLeft(bytes.TrimLeft(b, "+-"), "0123456789")
	n, _ := strconv.ParseInt(string(b[:len(b)-len(rest)]), 10, 32) // out of range, it returns the nearest limit
	return int(n)
}
