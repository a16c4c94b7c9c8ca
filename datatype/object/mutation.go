package object

// Clear says what a change clears before it writes.
type Clear uint8

// The clears.
const (
	ClearNone  Clear = iota
	ClearOlder       // all that is older than the change itself: SET, RENAME onto a key
	ClearAll         // all, the change included, and the expiry: DEL
)

// Change is what one command does to one key. It has no stamps: Apply adds them.
type Change struct {
	Key  int // index into the read set's Keys
	Tick int // which command of a transaction: ticks above the operation's stamp

	Clear        Clear
	SetValue     bool
	SetExpiry    bool
	Add          bool
	SetElement   bool
	DropElement  bool
	KeepTTL      bool // SetElement: the element's expiry stays
	Kept         bool // SetElement: the key had this element before the same command has cleared it
	EndExpiry    bool // an expiry of the element that has passed becomes a tombstone
	retire       bool // qualifies DropElement: see Mutation.RetireElement
	PutSibling   bool
	DropSiblings bool
	HasContext   bool // see Context

	Kind     ValueKind // SetValue: ValueBytes or ValueBase
	Int      int64     // SetValue with ValueBase: the base; Add: the increment
	Bytes    []byte    // SetValue with ValueBytes, SetElement, PutSibling: given away, never changed after
	ExpireAt int64     // SetExpiry: ms since the Unix epoch, 0 for none
	Sub      []byte    // the element that is changed, from its type byte on, in place of the key; given away

	// PutSibling, DropSiblings: what the writer had seen. Without a context it replaces all siblings in the row.
	Context []Dot

	Bulk *Bulk // with ClearOlder: the elements that fill the key; else nil
}

// Mutation is the list of changes of one operation, in order. The zero Mutation changes nothing.
type Mutation struct {
	Changes []Change
	// Applied says that the operation has applied its changes to the view itself, as its last step. Transactions and scripts do, since they
	// have worked out the result already.
	Applied bool
	// Limit is the most bytes that Fits allows; 0: no limit. It is set for the commands of a script.
	Limit int
	// Budget is asked by Fits too; it may be nil.
	Budget *Budget
	// MayFill reports whether a Change may have a Bulk; nil: it may not.
	MayFill func() bool
	// Buffer is the string that Append has made last of the operation's only key. Its spare capacity is Append's, so that many APPENDs of
	// one transaction do not copy the string each time.
	Buffer []byte

	refused int  // see Refused
	more    bool // ReadMore was called
	bits    bool // ReadBits was called
}

// Fits reports whether an operation may take n bytes. An operation asks before it builds something far larger than its arguments. After
// false it may return any reply, since the operation is refused, or its script is ended.
func (m *Mutation) Fits(n int) bool {
	if m.Limit > 0 && n > m.Limit {
		m.refused = n
	}
	return m.refused == 0 && m.Budget.Take(n)
}

// Refused returns the bytes that Fits has refused since the last Reset, or 0.
func (m *Mutation) Refused() int { return m.refused }

// ReadMore says that the view has too little of what the operation has to see. Nothing of this evaluation counts: the operation is asked
// once more what it reads, and runs again.
func (m *Mutation) ReadMore() { m.more = true }

// WantsMore reports whether ReadMore was called since the last Reset.
func (m *Mutation) WantsMore() bool { return m.more }

// ReadBits says that the operation reads its string as independent bits. A page that a replica has missed then only makes some bits stale.
func (m *Mutation) ReadBits() { m.bits = true }

// ReadsBits reports whether ReadBits was called since the last Reset.
func (m *Mutation) ReadsBits() bool { return m.bits }

// Reset empties the mutation for another use.
func (m *Mutation) Reset() {
	clear(m.Changes)
	*m = Mutation{Changes: m.Changes[:0]}
}

// Delete adds the removal of key.
func (m *Mutation) Delete(key int) {
	m.Changes = append(m.Changes, Change{Key: key, Clear: ClearAll})
}

// Set adds what SET does: it writes the value, clears everything older, and sets the expiry (at 0: none).
func (m *Mutation) Set(key int, v []byte, at int64) {
	c := Change{Key: key, Clear: ClearOlder, SetExpiry: true, ExpireAt: at}
	c.setText(v)
	m.Changes = append(m.Changes, c)
}

// SetKeepTTL adds what SET KEEPTTL does: it writes the value, clears everything older, and keeps the expiry.
func (m *Mutation) SetKeepTTL(key int, v []byte) {
	c := Change{Key: key, Clear: ClearOlder}
	c.setText(v)
	m.Changes = append(m.Changes, c)
}

// Write adds a write of the value alone: APPEND, SETRANGE, INCRBYFLOAT.
func (m *Mutation) Write(key int, v []byte) {
	c := Change{Key: key}
	c.setText(v)
	m.Changes = append(m.Changes, c)
}

// Append is Write of a key's string with tail behind it.
func (m *Mutation) Append(key int, old Text, tail []byte) {
	b, n := m.Buffer, old.Len()+len(tail)
	switch {
	case len(b) == 0 || len(b) != len(old.Bytes) || &b[0] != &old.Bytes[0]:
		b = old.AppendTo(make([]byte, 0, n))
	case n > cap(b):
		b = append(make([]byte, 0, n+n/2), b...)
	}
	m.Buffer = append(b, tail...)
	m.Write(key, m.Buffer[:n:n])
}

// Expire adds a write of the expiry alone: at in ms since the Unix epoch, 0 for none (PERSIST).
func (m *Mutation) Expire(key int, at int64) {
	m.Changes = append(m.Changes, Change{Key: key, SetExpiry: true, ExpireAt: at})
}

// Add adds an increment of the counter.
func (m *Mutation) Add(key int, by int64) {
	m.Changes = append(m.Changes, Change{Key: key, Add: true, Int: by})
}

// ClearOld adds what RENAME and COPY do to their target before they fill it: it clears everything older, and sets the expiry.
func (m *Mutation) ClearOld(key int, at int64) {
	m.Changes = append(m.Changes, Change{Key: key, Clear: ClearOlder, SetExpiry: true, ExpireAt: at})
}

// DropValue adds the removal of the string or counter that lives beside elements after a split, and of nothing else. Otherwise it would show
// again once the last element is gone.
func (m *Mutation) DropValue(key int) {
	m.Changes = append(m.Changes, Change{Key: key, SetValue: true, Kind: ValueNone})
}

// SetElement adds a write of one element; sub begins with its type byte.
func (m *Mutation) SetElement(key int, sub, v []byte) {
	m.Changes = append(m.Changes, Change{Key: key, SetElement: true, Sub: sub, Bytes: v})
}

// SetElementUntil adds a write of one field of a hash that expires: at in ms since the Unix epoch, 0 for never.
func (m *Mutation) SetElementUntil(key int, sub, v []byte, at int64) {
	m.Changes = append(m.Changes, Change{Key: key, SetElement: true, Sub: sub, Bytes: v, SetExpiry: at != 0, ExpireAt: at})
}

// SetElementKeepTTL adds a write of one field of a hash whose expiry stays.
func (m *Mutation) SetElementKeepTTL(key int, sub, v []byte) {
	m.Changes = append(m.Changes, Change{Key: key, SetElement: true, Sub: sub, Bytes: v, KeepTTL: true})
}

// ExpireElement adds a write of the expiry of one field of a hash: at in ms since the Unix epoch, 0 for none.
func (m *Mutation) ExpireElement(key int, sub []byte, at int64) {
	m.Changes = append(m.Changes, Change{Key: key, Sub: sub, SetExpiry: true, ExpireAt: at})
}

// EndElementExpiry adds the replacement of a field's expiry that has passed with a tombstone: see ElementRow.ExpiryTombstone.
func (m *Mutation) EndElementExpiry(key int, sub []byte) {
	m.Changes = append(m.Changes, Change{Key: key, Sub: sub, EndExpiry: true})
}

// RetireElement deletes only the version of an element that the view has, so every write that the operation has not seen survives.
// REQUIRES: the purge watermark has passed that version.
func (m *Mutation) RetireElement(key int, sub []byte) {
	m.Changes = append(m.Changes, Change{Key: key, Sub: sub, DropElement: true, retire: true})
}

// AddToElement adds an increment of one field of a hash.
func (m *Mutation) AddToElement(key int, sub []byte, by int64) {
	m.Changes = append(m.Changes, Change{Key: key, Sub: sub, Add: true, Int: by})
}

// DropElement adds the removal of one element.
func (m *Mutation) DropElement(key int, sub []byte) {
	m.Changes = append(m.Changes, Change{Key: key, DropElement: true, Sub: sub})
}

// PutSibling adds a write of a value beside those that the writer had not seen. The expiry is not touched: add Expire.
func (m *Mutation) PutSibling(key int, context []Dot, hasContext bool, v []byte) {
	m.Changes = append(m.Changes, Change{Key: key, PutSibling: true, Context: context, HasContext: hasContext, Bytes: v})
}

// DropSiblings adds the removal of the values that the writer had seen.
func (m *Mutation) DropSiblings(key int, context []Dot, hasContext bool) {
	m.Changes = append(m.Changes, Change{Key: key, DropSiblings: true, Context: context, HasContext: hasContext})
}

func (c *Change) setText(v []byte) {
	c.SetValue = true
	if n, ok := ParseCanonical(v); ok {
		c.Kind, c.Int = ValueBase, n
		return
	}
	c.Kind, c.Bytes = ValueBytes, v
}

// ParseCanonical parses v if it is how int64s are printed: no sign but a minus, no leading zeros, no spaces.
func ParseCanonical(v []byte) (int64, bool) {
	if len(v) == 0 || len(v) > 20 {
		return 0, false
	}
	neg := v[0] == '-'
	d := v
	if neg {
		d = v[1:]
	}
	if len(d) == 0 || (d[0] == '0' && (neg || len(d) > 1)) {
		return 0, false
	}
	var n uint64
	for _, c := range d {
		if c < '0' || c > '9' || n > (1<<63)/10 {
			return 0, false
		}
		n = n*10 + uint64(c-'0')
	}
	switch {
	case neg && n <= 1<<63:
		return -int64(n), true
	case !neg && n < 1<<63:
		return int64(n), true
	}
	return 0, false
}
