package resp

import (
	"math"
	"strconv"
)

// unsetText is what the zero Value is sent as.
const unsetText = "ERR internal error: the command made no reply"

// AppendTo appends v in protocol version proto, 2 or 3, and returns the
// extended slice. It allocates only to grow dst and takes time linear in the
// bytes written.
func (v Value) AppendTo(dst []byte, proto int) []byte { return appendValue(dst, &v, proto) }

func appendValue(dst []byte, v *Value, proto int) []byte {
	switch v.Kind {
	case KindBulk:
		return appendBulk(dst, v.Str)
	case KindInt:
		return appendHeader(dst, ':', v.Int)
	case KindSimple:
		return appendLine(dst, '+', v.Str)
	case KindNil:
		if proto == 3 {
			return append(dst, "_\r\n"...)
		}
		return append(dst, "$-1\r\n"...)
	case KindArray, KindMap, KindSet, KindPush, KindPairs, KindKeyed:
		return appendElems(dst, v, proto)
	case KindBulks:
		return append(appendHeader(dst, '*', v.Int), v.Str...)
	case KindError:
		return appendLine(dst, '-', v.Str)
	case KindNone:
		return dst
	case KindEncoded:
		return append(dst, v.Str...)
	}
	if proto == 3 {
		return appendRESP3(dst, v)
	}
	return appendRESP2(dst, v)
}

// appendRESP2 writes the kinds that only RESP3 has with what RESP2 has for them.
func appendRESP2(dst []byte, v *Value) []byte {
	switch v.Kind {
	case KindNilArray:
		return append(dst, "*-1\r\n"...)
	case KindDouble, KindDecimal, KindLongDouble:
		var buf [32]byte
		return appendBulk(dst, v.AppendFloat(buf[:0]))
	case KindBool:
		return appendHeader(dst, ':', v.Int)
	case KindVersioned:
		return appendValue(dst, &v.Elems[0], 2)
	case KindBigNumber, KindVerbatim:
		return appendBulk(dst, v.Str)
	}
	return appendLine(dst, '-', unsetText)
}

func appendRESP3(dst []byte, v *Value) []byte {
	switch v.Kind {
	case KindNilArray:
		return append(dst, "_\r\n"...)
	case KindDouble, KindDecimal, KindLongDouble:
		dst = v.AppendFloat(append(dst, ','))
		return append(dst, '\r', '\n')
	case KindBool:
		if v.Int != 0 {
			return append(dst, "#t\r\n"...)
		}
		return append(dst, "#f\r\n"...)
	case KindVersioned:
		return appendValue(dst, &v.Elems[1], 3)
	case KindBigNumber:
		return appendLine(dst, '(', v.Str)
	case KindVerbatim:
		dst = appendHeader(dst, '=', int64(len(v.Str))+4)
		dst = append(dst, "txt:"...)
		dst = append(dst, v.Str...)
		return append(dst, '\r', '\n')
	}
	return appendLine(dst, '-', unsetText)
}

func appendElems(dst []byte, v *Value, proto int) []byte {
	dst = AppendAggregate(dst, v.Kind, len(v.Elems), proto)
	pairs := v.Kind.Nests(proto)
	for i := range v.Elems {
		if pairs && i%2 == 0 {
			dst = append(dst, "*2\r\n"...)
		}
		dst = appendValue(dst, &v.Elems[i], proto)
	}
	return dst
}

// AppendAggregate appends the header of an array, map, set, push or list of pairs that has n values in Elems.
func AppendAggregate(dst []byte, kind Kind, n, proto int) []byte {
	mark := byte('*')
	if kind.Nests(proto) {
		n /= 2
	}
	if proto == 3 {
		switch kind {
		case KindMap, KindKeyed:
			mark, n = '%', n/2
		case KindSet:
			mark = '~'
		case KindPush:
			mark = '>'
		}
	}
	return appendHeader(dst, mark, int64(n))
}

func appendHeader(dst []byte, mark byte, n int64) []byte {
	switch {
	case uint64(n) < 10:
		return append(dst, mark, '0'+byte(n), '\r', '\n')
	case uint64(n) < 100:
		return append(dst, mark, '0'+byte(n/10), '0'+byte(n%10), '\r', '\n')
	}
	dst = strconv.AppendInt(append(dst, mark), n, 10)
	return append(dst, '\r', '\n')
}

func appendBulk[S string | []byte](dst []byte, s S) []byte {
	dst = appendHeader(dst, '$', int64(len(s)))
	dst = append(dst, s...)
	return append(dst, '\r', '\n')
}

// appendLine writes a reply that ends at the first CR LF, so that bytes of a
// client that were quoted in an error cannot forge another reply.
func appendLine(dst []byte, mark byte, s string) []byte {
	dst = append(dst, mark)
	from := len(dst)
	dst = append(dst, s...)
	for i := from; i < len(dst); i++ {
		if dst[i] == '\r' || dst[i] == '\n' {
			dst[i] = ' '
		}
	}
	return append(dst, '\r', '\n')
}

// AppendFloat appends the digits of a KindDouble, a KindDecimal or a KindLongDouble.
func (v Value) AppendFloat(dst []byte) []byte {
	if v.Kind == KindLongDouble {
		return append(dst, v.Str...)
	}
	f := v.Float()
	if v.Kind == KindDouble || math.IsInf(f, 0) || math.IsNaN(f) {
		return AppendDouble(dst, f)
	}
	dst = strconv.AppendFloat(dst, f, 'f', 17, 64)
	for dst[len(dst)-1] == '0' {
		dst = dst[:len(dst)-1]
	}
	if dst[len(dst)-1] == '.' {
		dst = dst[:len(dst)-1]
	}
	return dst
}
