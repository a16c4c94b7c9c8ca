package evict

import "github.com/rondokv/rondo/engine/object"

// Read records a use of the key under an engine key, at this node only. found is false if there was no row.
//
// Deprecated: A node counts commands, and not the rows that they read. Call Used.
func (e *Evictor) Read(key []byte, found bool, now object.HLC) {
	const database = 4 // bytes of the key of a database's row
	if uses := e.uses.Load(); uses != nil && found && len(key) > database && key[0] == object.SpaceData && object.KeyRowLen(key) == 0 {
		uses.Touch(useHash(key), ticksOf(now))
	}
}
