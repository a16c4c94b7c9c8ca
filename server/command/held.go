package command

import (
	"github.com/rondokv/rondo/engine/object"
)

// A script's writes and messages stay in memory until it is done, and so do the rows that it has read. Writes and messages count against
// script-max-memory. Rows have a higher limit, since a script may well count or delete more data than it could hold as Lua values.

const (
	// changeCost is what a change, a message or a loaded element counts beside its bytes.
	changeCost = 48
	// keyCost is what a loaded key counts beside its bytes.
	keyCost = 1024
	// loadFactor is how many times script-max-memory a script may load.
	loadFactor = 8
	// largeValue is the length from which a pending value is freed when the script overwrites or deletes it.
	largeValue = 128
)

// memory is what the scripts of one evaluation have made it keep, in bytes.
type memory struct {
	limiter Limiter // nil outside a script
	held    int
	loaded  int
}

// Held returns the bytes of the pending writes and messages of the operation's scripts. It falls when a script overwrites a value.
func (m *memory) Held() int { return m.held }

// hold adds to the bytes of writes and messages, and ends a script that has too many.
func (m *memory) hold(n int) {
	m.held += n
	m.checkSize(m.held)
}

// checkSize ends the running script if n bytes are over its limit.
func (m *memory) checkSize(n int) {
	if m.limiter != nil && n > m.limiter.MaxMemory() {
		panic(m.limiter.TooLarge())
	}
}

// checkLoad ends the running script if it may not load n more bytes.
func (m *memory) checkLoad(n int) { m.checkSize((m.loaded + n) / loadFactor) }

// setLoaded records how many bytes of a key are in the view.
func (m *memory) setLoaded(d *draft, n int) {
	if m.limiter != nil {
		m.loaded, d.loaded = m.loaded+n-d.loaded, n
		m.checkLoad(0)
	}
}

// checkStopped ends the running script if it was killed or has run too long.
func (m *memory) checkStopped() {
	if m.limiter == nil {
		return
	}
	if bad := m.limiter.Stopped(); bad != "" {
		panic(bad)
	}
}

// loadedSize returns what a key of the view counts.
func loadedSize(k *object.KeyState) int {
	n := keyCost + len(k.Row.Value.Bytes)
	for i := range k.Elements {
		n += elementSize(&k.Elements[i])
	}
	return n
}

func elementSize(e *object.ElementState) int { return changeCost + len(e.Sub) + len(e.Row.Value) }

// holdLast counts the last of changes, which belongs to the key of d, and frees the large values that it makes obsolete. Their changes stay
// in the list with empty values, since they may also clear the key or set an expiry.
func (m *memory) holdLast(d *draft, changes []object.Change) {
	last := len(changes) - 1
	c := &changes[last]
	free := func(sub string, i int) {
		m.held -= len(changes[i].Bytes)
		changes[i].Bytes = []byte{}
		delete(d.large, sub)
	}
	switch {
	case len(d.large) == 0:
	case c.Clear != object.ClearNone:
		//lint:sorted each value is freed by itself, so the order has no effect
		for sub, i := range d.large {
			if changes[i].Tick < c.Tick {
				free(sub, i)
			}
		}
	case c.SetValue || c.SetElement || c.DropElement:
		if i, ok := d.large[string(c.Sub)]; ok {
			free(string(c.Sub), i)
		}
	}
	if len(c.Bytes) >= largeValue && (c.SetValue || c.SetElement) {
		if d.large == nil {
			d.large = make(map[string]int)
		}
		d.large[string(c.Sub)] = last
	}
	m.hold(changeCost + len(c.Sub) + len(c.Bytes))
}
