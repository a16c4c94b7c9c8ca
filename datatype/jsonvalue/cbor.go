package jsonvalue

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/fxamacker/cbor/v2"
	"github.com/x448/float16"
)

// ErrTextLimit says that the text would be longer than the caller of TextOfCBOR allows.
var ErrTextLimit = errors.New("the text of the document is too long")

var errNotJSON = errors.New("an item has no equivalent in JSON")

// The major types of CBOR (RFC 8949, section 3.1), which are the first three bits of an item.
const (
	majorBytes = 2
	majorText  = 3
	majorArray = 4
	majorMap   = 5
	majorTag   = 6
)

// TextOfCBOR returns the compact text of a document that RedisJSON has saved as CBOR. Members keep their order, and floats stay floats.
// The error is ErrTextLimit for a text of over maxBytes. Any other error says why the data is invalid.
//
// RedisJSON stores an array of numbers in the narrowest type that holds them, and saves it as a typed array (RFC 8746). Narrow floats are
// written with all their digits, because fewer digits would change a number such as 300.25, which fits 16 bits.
func TextOfCBOR(data []byte, maxBytes int) ([]byte, error) {
	mode, err := cbor.DecOptions{
		MaxNestedLevels: MaxDepth, MaxArrayElements: math.MaxInt32, MaxMapPairs: math.MaxInt32, IndefLength: cbor.IndefLengthForbidden,
	}.DecMode()
	if err == nil {
		err = mode.Wellformed(data)
	}
	c := converter{mode: mode, rest: data, maxBytes: maxBytes}
	if err == nil {
		err = c.item()
	}
	if err != nil {
		return nil, fmt.Errorf("read a JSON document from CBOR: %w", err)
	}
	return c.text, nil
}

// converter turns CBOR into text. The library decodes a map only into a Go map, which loses the order. So the converter steps into
// arrays and maps itself, and leaves their items to the library.
//
// REQUIRES: the data is well-formed, and has only definite lengths.
type converter struct {
	mode     cbor.DecMode
	rest     []byte
	text     []byte
	maxBytes int
}

func (c *converter) major() byte { return c.rest[0] >> 5 }

// head reads the start of an item, and returns the length or the tag in it.
func (c *converter) head() uint64 {
	n, size := uint64(c.rest[0]&31), 0
	if n >= 24 {
		size, n = 1<<(n-24), 0
	}
	for _, b := range c.rest[1 : 1+size] {
		n = n<<8 | uint64(b)
	}
	c.rest = c.rest[1+size:]
	return n
}

func (c *converter) item() error {
	switch c.major() {
	case majorArray:
		return c.list("[]", c.head(), c.item)
	case majorMap:
		return c.list("{}", c.head(), c.member)
	case majorTag:
		return c.typedArray(c.head())
	}
	var item any
	rest, err := c.mode.UnmarshalFirst(c.rest, &item)
	if err != nil {
		return err
	}
	c.rest = rest
	return c.scalar(item)
}

// list writes n items or members between two brackets.
func (c *converter) list(brackets string, n uint64, next func() error) error {
	c.text = append(c.text, brackets[0])
	for i := range n {
		if i > 0 {
			c.text = append(c.text, ',')
		}
		if err := next(); err != nil {
			return err
		}
	}
	c.text = append(c.text, brackets[1])
	return c.checkLength()
}

func (c *converter) member() error {
	if c.major() != majorText {
		return errNotJSON
	}
	if err := c.item(); err != nil {
		return err
	}
	c.text = append(c.text, ':')
	return c.item()
}

func (c *converter) scalar(item any) error {
	var v Value
	switch item := item.(type) {
	case nil:
	case bool:
		v = NewBool(item)
	case string:
		v = NewString(item)
	case int64:
		v = NewInt(item)
	case uint64:
		v = Value{Kind: Integer, unsigned: item > math.MaxInt64, bits: item}
	case float64:
		if math.IsNaN(item) || math.IsInf(item, 0) {
			return errNotJSON
		}
		v = NewFloat(item)
	default:
		return errNotJSON
	}
	c.text = v.Append(c.text)
	return c.checkLength()
}

func (c *converter) checkLength() error {
	if len(c.text) > c.maxBytes {
		return ErrTextLimit
	}
	return nil
}

func (c *converter) typedArray(tag uint64) error {
	width, number := elementOf(tag)
	if number == nil || c.major() != majorBytes {
		return fmt.Errorf("the tag %d is not a known typed array", tag)
	}
	size := c.head()
	if size%width != 0 {
		return fmt.Errorf("a typed array has %d bytes, but its numbers have %d bytes each", size, width)
	}
	return c.list("[]", size/width, func() error {
		var bits [8]byte
		c.rest = c.rest[copy(bits[:width], c.rest):]
		return c.scalar(number(binary.LittleEndian.Uint64(bits[:])))
	})
}

// elementOf returns the bytes of one number in a typed array, and the function that reads its bits. The function is nil for an unknown tag.
// RedisJSON writes only the little-endian tags.
func elementOf(tag uint64) (width uint64, number func(bits uint64) any) {
	const bfloat16 = 1 << 16 // RedisJSON's own tag, since RFC 8746 has none
	width = 1 << (tag & 3)
	switch tag {
	case 64, 69, 70, 71:
		return width, func(bits uint64) any { return bits }
	case 72, 77, 78, 79:
		unused := 64 - 8*width
		return width, func(bits uint64) any { return int64(bits<<unused) >> unused }
	case 84:
		return 2, func(bits uint64) any { return float64(float16.Frombits(uint16(bits)).Float32()) }
	case bfloat16:
		return 2, func(bits uint64) any { return float64(math.Float32frombits(uint32(bits << 16))) }
	case 85:
		return 4, func(bits uint64) any { return float64(math.Float32frombits(uint32(bits))) }
	case 86:
		return 8, func(bits uint64) any { return math.Float64frombits(bits) }
	}
	return 0, nil
}
