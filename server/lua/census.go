package lua

import "unsafe"

const (
	valueSize    = int(unsafe.Sizeof(Value{}))
	cellSize     = int(unsafe.Sizeof(cell{}))
	entrySize    = int(unsafe.Sizeof(entry{}))
	tableSize    = int(unsafe.Sizeof(Table{}))
	functionSize = int(unsafe.Sizeof(Function{}))
	userdataSize = int(unsafe.Sizeof(Userdata{}))
	threadSize   = int(unsafe.Sizeof(Thread{}))
	frameSize    = int(unsafe.Sizeof(frame{}))

	// A string up to this length is counted once for each reference. Remembering it would take more memory than it has.
	shortString = 32
)

func stringSize(length int) int { return (length + 7) &^ 7 }

// census adds up the memory that a program can reach.
type census struct {
	meter   *Meter
	number  uint32
	bytes   int
	pending []Value                // objects whose contents are not yet counted
	shared  map[unsafe.Pointer]int // the bytes counted for each long string and chunk
}

func (s *State) takeCensus() int {
	s.censuses = max(s.censuses+1, 1) // the number wraps, and a census 0 would take all new objects for counted
	c := census{meter: &s.Meter, number: s.censuses, shared: make(map[unsafe.Pointer]int)}
	c.add(s.globals.Value())
	c.add(s.main.Value())
	c.add(s.thread.Value())
	for len(c.pending) > 0 {
		v := c.pending[len(c.pending)-1]
		c.pending = c.pending[:len(c.pending)-1]
		c.open(v)
	}
	return c.bytes
}

func (c *census) add(v Value) {
	c.meter.Step(1)
	var seen *uint32
	switch v.Kind() {
	case KindString:
		if v.length() <= shortString {
			c.bytes += stringSize(v.length())
		} else {
			c.addShared(v.p, stringSize(v.length()))
		}
		return
	case KindTable:
		seen = &v.Table().seen
	case KindFunction:
		seen = &v.Function().seen
	case KindUserdata:
		seen = &v.Userdata().seen
	case KindThread:
		seen = &v.Thread().seen
	case kindCell:
		seen = &v.cell().seen
	default:
		return
	}
	if *seen != c.number {
		*seen = c.number
		c.pending = append(c.pending, v)
	}
}

func (c *census) addShared(p unsafe.Pointer, bytes int) {
	c.meter.Step(10)
	if counted := c.shared[p]; bytes > counted {
		c.bytes += bytes - counted
		c.shared[p] = bytes
	}
}

func (c *census) addAll(values []Value) {
	c.bytes += cap(values) * valueSize
	for _, v := range values {
		c.add(v)
	}
}

func (c *census) addTable(t *Table) {
	if t != nil {
		c.add(t.Value())
	}
}

// open counts an object and finds what it refers to.
func (c *census) open(v Value) {
	switch v.Kind() {
	case KindTable:
		t := v.Table()
		c.bytes += tableSize + t.hash.size()
		c.addTable(t.meta)
		c.addAll(t.array)
		for _, e := range t.hash.entries {
			c.add(e.key)
			c.add(e.value)
		}
	case KindFunction:
		f := v.Function()
		c.bytes += functionSize
		c.addTable(f.env)
		c.addAll(f.upvalues)
		if f.proto != nil && f.proto.chunk.loaded {
			c.addShared(unsafe.Pointer(f.proto.chunk), f.proto.chunk.size)
		}
	case KindUserdata:
		c.bytes += userdataSize
		c.addTable(v.Userdata().Meta)
	case KindThread:
		th := v.Thread()
		c.bytes += threadSize + cap(th.frames)*frameSize
		th.clearUnused()
		c.addAll(th.stack)
	case kindCell:
		c.bytes += cellSize
		c.add(v.cell().value)
	}
}
