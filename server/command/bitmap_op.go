package command

import (
	"crypto/subtle"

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
	case !isWord(args[1], "not"):
		return nil, resp.ErrSyntax.Value()
	case len(args) != 4:
		return nil, errBitOpNot.Value()
	}
	o.fill(args[2:], 1, db)
	return o, resp.Value{}
}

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
	var result []byte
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
		if result = append(result, make([]byte, max(len(source)-len(result), 0))...); i == 1 {
			copy(result, source)
		} else {
			o.combine(result, source)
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
