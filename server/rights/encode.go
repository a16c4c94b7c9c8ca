package rights

import (
	"encoding/binary"
	"math"
	"strings"

	"github.com/rondokv/rondo/internal/codec"
	"github.com/rondokv/rondo/resp"
)

// Append appends the encoding of the package comment.
func (r *Rights) Append(dst []byte) []byte {
	dst = appendCount(dst, 1+len(r.others))
	for s := range r.selectors {
		dst = append(dst, bit(s.allCommands)|bit(s.allKeys)<<1|bit(s.allChannels)<<2|bit(s.databases.limited)<<3)
		dst = appendCount(dst, len(s.rules))
		for _, rule := range s.rules {
			dst = appendText(appendText(append(dst, bit(rule.allows)), rule.name), rule.argument)
		}
		dst = appendCount(dst, len(s.keys))
		for _, k := range s.keys {
			dst = appendText(append(dst, byte(k.access)), k.pattern)
		}
		dst = appendCount(dst, len(s.channels))
		for _, c := range s.channels {
			dst = appendText(dst, c)
		}
		if s.databases.limited {
			dst = appendCount(dst, len(s.databases.numbers))
			for _, n := range s.databases.numbers {
				dst = binary.BigEndian.AppendUint32(dst, n)
			}
		}
	}
	return dst
}

func bit(set bool) byte {
	if set {
		return 1
	}
	return 0
}

func appendCount(dst []byte, n int) []byte { return binary.AppendUvarint(dst, uint64(n)) }

func appendText(dst []byte, text string) []byte { return append(appendCount(dst, len(text)), text...) }

// Read is the inverse of Append. Errors are left in the reader. It keeps the names of commands and categories that only a later build knows.
func Read(in *codec.Reader) (r Rights) {
	n := in.Count(4, math.MaxInt)
	in.Require(n > 0)
	r.root = readSelector(in)
	for range n - 1 {
		r.others = append(r.others, readSelector(in))
	}
	return r
}

func readSelector(in *codec.Reader) selector {
	flags := in.Uint8()
	in.Require(flags < 16)
	s := selector{allCommands: flags&1 != 0, allKeys: flags&2 != 0, allChannels: flags&4 != 0}
	for range in.Count(3, math.MaxInt) {
		s.rules = append(s.rules, readRule(in))
	}
	for range in.Count(2, math.MaxInt) {
		k := keyPattern{access(in.Uint8()), string(in.Bytes())}
		in.Require(k.access != 0 && k.access <= read|write)
		s.keys = append(s.keys, k)
	}
	for range in.Count(1, math.MaxInt) {
		s.channels = append(s.channels, string(in.Bytes()))
	}
	if flags&8 != 0 {
		s.databases = readDatabases(in)
	}
	return s
}

func readDatabases(in *codec.Reader) databases {
	d := databases{limited: true}
	for i := range in.Count(4, math.MaxInt) {
		n := in.Uint32()
		in.Require(n <= maxDatabaseNumber && (i == 0 || n > d.numbers[i-1]))
		d.numbers = append(d.numbers, n)
	}
	return d
}

func readRule(in *codec.Reader) rule {
	allows := in.Uint8()
	r := rule{allows: allows == 1, name: string(in.Bytes()), argument: string(in.Bytes())}
	in.Require(allows <= 1 && r.name != "")
	if strings.HasPrefix(r.name, "@") {
		if r.category = resp.CategoryNamed(r.name); r.category == 0 && !r.allows {
			r.category = ^r.category // any command may be in a category that this build does not know
		}
	}
	return r
}
