package command

import "github.com/rondokv/rondo/datatype/object"

// A script's writes and messages stay in memory until it is done, and so do the rows that it has read. Writes and messages count against
// script-max-memory. Rows have a higher limit, since a script may well count or delete more data than it could hold as Lua values.

const (
	// ChangeCost is what a change, a message or a loaded element counts beside its bytes.
	ChangeCost = 48
	// replyCost and draftCost are the memory of an element of a reply, and of a change that a draft has taken: see object.Budget.
	replyCost, draftCost = 64, 600
	// KeyCost is what a loaded key counts beside its bytes.
	KeyCost = 1024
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

// CheckLoad ends the running script if it may not load n more bytes.
func (m *memory) CheckLoad(n int) { m.checkSize((m.loaded + n) / loadFactor) }

// mayLoad reports whether checkLoad would pass.
func (m *memory) mayLoad(n int) bool {
	return m.limiter == nil || (m.loaded+n)/loadFactor <= m.limiter.MaxMemory()
}

// WholeSize returns the bytes of all elements of a key.
func WholeSize(k *object.KeyState) int { return int(k.Row.Size(k.Database).Bytes) }

// rowBytes returns the bytes of the values in a key row.
func rowBytes(row *object.KeyRow) int {
	n := len(row.Value.Bytes)
	if row.Siblings != nil {
		for i := range row.Siblings.Values {
			n += len(row.Siblings.Values[i].Bytes)
		}
	}
	return n
}

// countLoaded counts what was loaded of a key that a script uses.
func (m *memory) countLoaded(k *draftKey) {
	if m.limiter == nil {
		return
	}
	if k.rowBytes == 0 {
		k.rowBytes = KeyCost + rowBytes(&k.State().Row)
	}
	elements, bytes := k.Loaded()
	n := k.rowBytes + elements*ChangeCost + bytes
	m.loaded, k.counted = m.loaded+n-k.counted, n
	m.CheckLoad(0)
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

// values is what an evaluation knows of the memory of one key.
type values struct {
	rowBytes, counted int            // the key row, and all that was loaded; 0 until a script uses the key
	text              int            // the change, from 1 on, that holds a large string
	textHeld          bool           // a script has written that string, so it is counted
	large             map[string]int // the changes that hold large elements, by sub; only for scripts
	dropped           int            // how many pages were read and not kept; see transientPage
	buffer            []byte         // see object.Mutation.Buffer
}

// holdLast counts the last of changes, which belongs to the key of d, and frees the large values that it makes obsolete. Their changes stay
// in the list with empty values, since they may also clear the key or set an expiry.
func (m *memory) holdLast(d *values, changes []object.Change) {
	last := len(changes) - 1
	c := &changes[last]
	free := func(i int) {
		m.held -= len(changes[i].Bytes)
		changes[i].Bytes = []byte{}
	}
	replacesText := c.SetValue || c.PutSibling && !c.HasContext
	if d.text > 0 && (replacesText || c.Clear != object.ClearNone && changes[d.text-1].Tick < c.Tick) {
		if !d.textHeld {
			changes[d.text-1].Bytes = nil
		}
		free(d.text - 1)
		d.text = 0
	}
	switch {
	case len(d.large) == 0:
	case c.Clear != object.ClearNone:
		//lint:sorted each value is freed by itself, so the order has no effect
		for sub, i := range d.large {
			if changes[i].Tick < c.Tick {
				free(i)
				delete(d.large, sub)
			}
		}
	case c.SetElement || c.DropElement:
		if i, ok := d.large[string(c.Sub)]; ok {
			free(i)
			delete(d.large, string(c.Sub))
		}
	}
	switch {
	case len(c.Bytes) < largeValue:
	case replacesText:
		d.text, d.textHeld = last+1, m.limiter != nil
	case c.SetElement && m.limiter != nil: // the elements that a transaction writes are its arguments, which stay in memory anyway
		if d.large == nil {
			d.large = make(map[string]int)
		}
		d.large[string(c.Sub)] = last
	}
	if m.limiter != nil {
		m.hold(ChangeCost + len(c.Sub) + len(c.Bytes))
		if c.Bulk != nil { // it usually shares its bytes with a loaded key
			m.loaded += c.Bulk.Size().Bytes
			m.CheckLoad(0)
		}
	}
}
