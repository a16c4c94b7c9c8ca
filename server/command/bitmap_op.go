package command

import (
	"crypto/subtle"
	"strings"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

const errBitOpNot resp.Error = "ERR BITOP NOT must be called with a single source key."

// bitOp is BITOP: https://redis.io/commands/bitop. Key 0 is the destination. Shorter sources count as padded with zeros.
type bitOp struct {
	keyList
	tally
	// combine adds a source to the result, which starts as the first source. nil for NOT.
	combine func(result, source []byte)
	// finish, if set, makes the result of one byte of the first source and one byte of the other sources, which alone are combined.
	finish func(first, others byte) byte
	once   bool // ONE: a bit that several sources have is cleared
}

func parseBitOp(args [][]byte, db uint8) (Op, resp.Value) {
	o := new(bitOp)
	switch {
	case isWord(args[1], "and"):
		o.combine = andBytes
	case isWord(args[1], "or"):
		o.combine = orBytes
	case isWord(args[1], "xor"):
		o.combine = func(result, source []byte) { subtle.XORBytes(result, result, source) }
	case isWord(args[1], "one"):
		o.combine, o.once = orBytes, true
	case isWord(args[1], "diff"):
		o.combine, o.finish = orBytes, func(first, others byte) byte { return first &^ others }
	case isWord(args[1], "diff1"):
		o.combine, o.finish = orBytes, func(first, others byte) byte { return others &^ first }
	case isWord(args[1], "andor"):
		o.combine, o.finish = orBytes, func(first, others byte) byte { return first & others }
	case !isWord(args[1], "not"):
		return nil, resp.ErrSyntax.Value()
	case len(args) != 4:
		return nil, errBitOpNot.Value()
	}
	if o.finish != nil && len(args) < 5 {
		return nil, resp.Error("ERR BITOP " + strings.ToUpper(string(args[1])) + " must be called with at least two source keys.").Value()
	}
	o.fill(args[2:], 1, db)
	return o, resp.Value{}
}

// padded appends zeros to b until it has at least n bytes.
func padded(b []byte, n int) []byte { return append(b, make([]byte, max(n-len(b), 0))...) }

func andBytes(result, source []byte) {
	for i, c := range source {
		result[i] &= c
	}
	clear(result[len(source):])
}

func orBytes(result, source []byte) {
	for i, c := range source {
		result[i] |= c
	}
}

// Eval implements Op.
func (o *bitOp) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	o.beginLookups()
	var result, first, repeated []byte
	for i := 1; i < o.named(); i++ {
		k := &v.Keys[o.at(i)]
		o.addLookup(k)
		t, _, err := textOf(k)
		if err != "" {
			return err.Value()
		}
		source := t.Slice()
		if !m.Fits(len(source)) {
			return resp.Value{}
		}
		if result = padded(result, len(source)); o.once {
			repeated = padded(repeated, len(source))
			for j, c := range source {
				repeated[j] |= result[j] & c
			}
		}
		switch {
		case i > 1:
			o.combine(result, source)
		case o.finish != nil:
			first = append(first, source...)
		default:
			copy(result, source)
		}
	}
	for i, c := range repeated {
		result[i] &^= c
	}
	if o.finish != nil {
		for i, c := range padded(first, len(result)) {
			result[i] = o.finish(c, result[i])
		}
	}
	if o.combine == nil {
		for i := range result {
			result[i] ^= 0xff
		}
	}
	switch {
	case len(result) > 0:
		m.Set(0, result, 0)
	case v.Keys[0].Exists():
		m.Delete(0)
	}
	return resp.Int(int64(len(result)))
}
