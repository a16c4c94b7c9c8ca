package command

import "github.com/rondokv/rondo/engine/object"

var _ groupedType = streamType{}

// takenBy returns no keys for a read of pending entries.
func (streamType) takenBy(c *Invocation) (a Awaited) {
	if c.Name != "xreadgroup" {
		return a
	}
	r, _ := ParseStreamRead(c.Args) // the parser has refused wrong ones
	for i, name := range r.Keys {
		if r.Delivers(i) {
			a.Keys = append(a.Keys, object.KeyRef{DB: c.DB, Name: name})
		}
	}
	a.Type, a.Group = object.TypeStream, string(r.Group)
	return a
}
