package disk

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/rondokv/rondo/bench/load"
)

const (
	keyPrefix = "key:"
	keySize   = len(keyPrefix) + load.KeyDigits
	// saltSize is the length of the random start of a value, from which the rest follows.
	saltSize = 8
	// orderSeed fixes the order of the load, and which keys are popular.
	orderSeed    = 1
	zipfExponent = 0.99
	// setTag is the tag of a SET. The tag of a GET is the number of its key.
	setTag = -1
)

// requests writes the requests of a cell and checks their replies. It implements raw.Requests.
type requests struct {
	cell  Cell
	rng   *rand.Rand
	keys  load.Chooser
	order load.Permutation // of a load
	sent  int64

	get, set []byte // a request up to the number of its key
	header   []byte // of a value
	want     []byte // buffer for the value that a reply should have
}

// newRequests returns the same requests for the same arguments, so that all servers get the same.
func newRequests(c Cell, seed uint64) *requests {
	rng := rand.New(rand.NewPCG(seed, 0))
	return &requests{
		cell: c, rng: rng, order: load.NewPermutation(c.Keys, orderSeed+1), // the popular keys are not the oldest
		keys:   load.NewChooser(load.Options{Keys: c.Keys, Distribution: c.Distribution, ZipfExponent: zipfExponent, Seed: orderSeed}, rng),
		get:    fmt.Appendf(nil, "*2\r\n$3\r\nGET\r\n$%d\r\n%s", keySize, keyPrefix),
		set:    fmt.Appendf(nil, "*3\r\n$3\r\nSET\r\n$%d\r\n%s", keySize, keyPrefix),
		header: fmt.Appendf(nil, "$%d\r\n", c.ValueSize),
	}
}

func (r *requests) Append(dst []byte) ([]byte, int64) {
	var key int64
	if r.cell.Command == Load {
		key = r.order.Apply(r.sent)
	} else {
		key = r.keys.Next()
	}
	r.sent++
	if r.cell.Command == Get || r.cell.Command == Mix && r.sent%2 == 0 {
		return append(load.AppendPadded(append(dst, r.get...), key), "\r\n"...), key
	}
	dst = append(load.AppendPadded(append(dst, r.set...), key), "\r\n"...)
	return r.appendValue(dst, key, r.rng.Uint64()), setTag
}

func (r *requests) Expects(tag int64, reply []byte) bool {
	if tag == setTag {
		return string(reply) == "+OK\r\n"
	}
	if len(reply) < len(r.header)+saltSize {
		return false
	}
	r.want = r.appendValue(r.want[:0], tag, binary.LittleEndian.Uint64(reply[len(r.header):]))
	return bytes.Equal(reply, r.want)
}

// appendValue appends the value of a key as a bulk string.
func (r *requests) appendValue(dst []byte, key int64, salt uint64) []byte {
	dst = append(dst, r.header...)
	end := len(dst) + r.cell.ValueSize
	dst = binary.LittleEndian.AppendUint64(slices.Grow(dst, r.cell.ValueSize+8), salt)
	var stream rand.PCG
	stream.Seed(salt, uint64(key))
	for len(dst) < end {
		if r.cell.Compressible {
			dst = appendRecord(dst, &stream)
		} else {
			dst = binary.LittleEndian.AppendUint64(dst, stream.Uint64())
		}
	}
	return append(dst[:end], "\r\n"...)
}
