package sim

import (
	"bytes"
	"cmp"
	"fmt"
	"strconv"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/datatype/stream"
)

// verb is what a command does to its key.
type verb uint8

const (
	verbGet   verb = iota // everything of the key
	verbHGet              // one element
	verbSet               // blind
	verbSetEx             // blind, with an expiry
	verbSetKeepTTL
	verbGetSet
	verbSetNX
	verbAppend
	verbDel
	verbExpire
	verbPersist
	verbIncr
	verbHSet
	verbHSetBlind
	verbHDel
	verbPut  // a sibling, with or without a context
	verbDrop // siblings
	verbHIncr
	verbHExpire
	verbHPersist
	verbHSweep // the removal of an expired field
	verbPush   // at the end that the sign of n says
	verbPop    // likewise
	verbScore  // of a member: ZADD
	verbBoost  // ZINCRBY
	verbLeave  // ZREM
	verbRank   // how many members are below a score, and from there on
	verbPutBlind
	verbFlush // of the database in the partition: a command for each of its keys
	verbNone  // a script did not get to it
	verbXAdd
	verbXRead // for the group, n entries
	verbXTrim // to n entries
	verbXDel
	verbXLen
	verbSweep   // the removal of an expired key
	verbJSONSet // a number within n levels of objects
	verbJSONDel
	verbBFAdd   // item n
	verbBFClear // in n ms, or at once
	verbEnrol   // element n of the roster
	verbStrike
	verbXCreate // the group
	verbSetXX
	verbCount // of the elements
	verbExpireTime
	verbs = iota
)

func (v verb) String() string {
	return [...]string{
		"GET", "HGET", "SET", "SETEX", "SET KEEPTTL", "GETSET", "SETNX", "APPEND", "DEL", "EXPIRE", "PERSIST", "INCR", "HSET",
		"HSET blind", "HDEL", "PUT", "DROP", "HINCR", "HEXPIRE", "HPERSIST", "HSWEEP", "PUSH", "POP", "SCORE", "BOOST", "LEAVE", "RANK",
		"PUT blind", "FLUSH", "none", "XADD", "XREADGROUP", "XTRIM", "XDEL", "XLEN", "SWEEP", "JSON.SET", "JSON.DEL",
		"BF.ADD", "BF clear", "ENROL", "STRIKE", "XGROUP CREATE", "SET XX", "COUNT", "EXPIRETIME",
	}[v]
}

// blind reports whether the command writes without reading.
func (v verb) blind() bool {
	return v == verbSet || v == verbSetEx || v == verbHSetBlind || v == verbPutBlind
}

// dependent reports whether the command is a client's write that reads its key.
func (v verb) dependent() bool { return !v.reads() && !v.blind() && !v.sweeps() && v != verbFlush }

func (v verb) puts() bool { return v == verbPut || v == verbPutBlind }

func (v verb) sweeps() bool { return v == verbSweep || v == verbHSweep }

func (v verb) reads() bool {
	return v == verbGet || v == verbHGet || v == verbRank || v == verbXLen || v == verbNone || v == verbCount || v == verbExpireTime
}

// clears reports whether the command ends everything older of the key when it takes effect.
func (v verb) clears() bool {
	return v == verbSet || v == verbSetEx || v == verbSetKeepTTL || v == verbGetSet || v == verbSetNX || v == verbDel || v == verbFlush
}

// resets reports whether the command ends what a counter has added up to.
func (v verb) resets() bool { return v == verbSet || v == verbGetSet || v == verbDel || v == verbFlush }

// command is one command of an operation. Each works on a key of its own, except in a pipeline on a group.
type command struct {
	verb  verb
	key   int
	field byte
	paged bool      // the field is a page
	token uint64    // of what it writes: unique in the run
	n     int64     // INCR: by how much, also less than 0; SETEX, SETNX, EXPIRE, PUT: ms until then
	entry stream.ID // XDEL; for a follower, the first id that it reads
	path  string    // in the document
	form  string    // on a strict key: see strictCommand

	scripted bool // a pipeline sends it as a script of its own

	context    []object.Dot
	hasContext bool
	covers     []uint64 // tokens that the context was given with: for the checks only
}

// tokenBase separates the base of a counter, which names the operation that set it, from the sum added since. The sum is less
// than half of it, either way.
const tokenBase = 1_000_000

// parts splits a counter into the token of the operation that set it last, 0 for none, and the sum added since; false if the
// number has no such base.
func parts(number int64) (base uint64, sum int64, ok bool) {
	number += tokenBase / 2
	if number < 0 {
		return 0, 0, false
	}
	return uint64(number / tokenBase), number%tokenBase - tokenBase/2, true
}

func tokenText(token uint64) []byte { return strconv.AppendUint(make([]byte, 0, 8), token, 16) }

// value is what the command writes on a text key or into an element: its token and an end. APPEND adds no padding, since a
// long string would be cut into pages.
func (c *command) value(pad bool) []byte {
	var b []byte
	if pad && c.token%3 == 0 && c.verb != verbAppend {
		b = append(bytes.Repeat([]byte("p"), 6000), '|')
	}
	return append(append(b, tokenText(c.token)...), ';')
}

// lastToken returns the token of the last operation that wrote a value.
func lastToken(value []byte) (uint64, bool) {
	if len(value) == 0 || value[len(value)-1] != ';' {
		return 0, false
	}
	value = value[:len(value)-1]
	token, err := strconv.ParseUint(string(value[bytes.LastIndexAny(value, ";|")+1:]), 16, 64)
	return token, err == nil
}

func (c *command) String() string {
	text := fmt.Sprintf("%s key %d", cmp.Or(c.form, c.verb.String()), c.key)
	if c.field != 0 {
		text += fmt.Sprintf(".%c", c.field)
	}
	if c.path != "" {
		text += "." + c.path
	}
	if !c.verb.reads() {
		text += fmt.Sprintf(" token %x", c.token)
	}
	if c.n != 0 {
		text += fmt.Sprintf(" %d", c.n)
	}
	if c.hasContext {
		text += fmt.Sprintf(" having seen %x", c.covers)
	}
	return text
}

// element is what an operation saw of one element.
type element struct {
	stamp object.Stamp
	token uint64 // 0: a tombstone
	alive bool

	number int64 // of a tally's field that is alive
}

// seen is what an operation saw of one key: the stamps of its fields, and what they show.
type seen struct {
	value, expiry, cleared object.Stamp
	clear                  object.Stamp // with a passed expiry
	counted                bool         // replicas were asked whether they agree on what shows, not on what is hidden
	expireAt               int64        // as stored, passed or not

	present  bool // a string shows
	text     []byte
	number   int64 // a counter's
	isNumber bool

	elements [fields]element
	which    uint8 // bit by field: it was looked at

	siblings []uint64     // tokens
	oldest   object.Stamp // of the siblings
	context  []object.Dot
}

func (s *seen) String() string {
	text := ""
	switch {
	case s.isNumber:
		text = fmt.Sprintf("%d", s.number)
	case s.present:
		text = fmt.Sprintf("%q", clip(s.text))
	default:
		text = "none"
	}
	text += fmt.Sprintf(" (value %v cleared %v", s.value, s.cleared)
	if !s.expiry.IsZero() {
		text += fmt.Sprintf(" expiry %d @%v", s.expireAt, s.expiry)
	}
	text += ")"
	for f, e := range s.elements {
		if s.which>>f&1 != 0 && !e.stamp.IsZero() {
			text += fmt.Sprintf(" %c=%x alive %t @%v", fieldName(f), cmp.Or(e.token, uint64(e.number)), e.alive, e.stamp)
		}
	}
	if len(s.siblings) > 0 {
		text += fmt.Sprintf(" siblings %x", s.siblings)
	}
	return text
}

func fieldName(f int) byte { return byte('a' + f) }

// looksInside reports whether a command sees elements. The others see which type a key has.
func (v verb) looksInside() bool {
	return v != verbSet && v != verbExpire && v != verbPersist && v != verbDel && v != verbSweep
}

// look records what a command is shown of k. The core may have read more elements than it names, to tell which type shows.
func look(k *object.KeyState, c *command) (s seen) {
	r := &k.Row
	// What a FLUSH covers may be gone: its clear stands for it.
	s.value, s.expiry, s.cleared = r.Value.Stamp, object.MaxOf(r.Expiry.Stamp, k.Database), object.MaxOf(r.Tombstone, k.Database)
	s.clear, s.expireAt, s.counted = k.Clear, r.Expiry.At, k.Scope == object.ScopeCount
	if !object.Paged(k) {
		t, ok := k.Text()
		s.present = ok
		if t.IsInt {
			s.isNumber, s.number = true, t.Int
		} else {
			s.text = bytes.Clone(t.Bytes)
		}
	}
	for i := range k.Elements {
		e := &k.Elements[i]
		if !c.verb.looksInside() || c.field != 0 && c.field != fieldOf(e.Sub) {
			continue
		}
		f := int(fieldOf(e.Sub) - 'a')
		token, _ := lastToken(e.Row.Value)
		value, alive := k.Element(e.Sub)
		number, _ := object.ParseCanonical(value)
		if e.Sub[0] == object.SubZSetMember {
			number = int64(object.Score(value))
		}
		s.elements[f] = element{stamp: e.Row.Stamp, token: token, alive: alive, number: number}
		s.which |= 1 << f
	}
	if k.AllElements && c.field == 0 && c.verb.looksInside() {
		s.which = 1<<fields - 1
	}
	if r.Siblings != nil {
		for _, v := range k.LiveSiblings() {
			if token, ok := lastToken(v.Bytes); ok {
				s.siblings = append(s.siblings, token)
			}
			if s.oldest.IsZero() || v.Stamp.Before(s.oldest) {
				s.oldest = v.Stamp
			}
		}
		s.context = k.Context()
	}
	return s
}
