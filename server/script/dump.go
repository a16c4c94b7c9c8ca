package script

import (
	"encoding/binary"
	"hash/crc64"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/cluster/codec"
	"github.com/rondokv/rondo/resp"
)

// The payload of FUNCTION DUMP is that of Redis 7.0, so that libraries can be taken from there and back:
//
//	payload = (0xf5 | string)* | version u16, little-endian | CRC-64 of all before it, little-endian
//	string  = length | bytes                          top bits of its first byte 00 01 10: 6 bits, 14 bits, the next 4 bytes
//	        = 0xc3 | length packed | length | LZF     read only
const (
	dumpFunction = 0xf5
	dumpVersion  = 10
	dumpFooter   = 2 + 8
)

const errPayload resp.Error = "ERR DUMP payload version or checksum are wrong"

// dumpSum is the CRC-64 of Jones, without the inversions of package crc64.
func dumpSum(b []byte) uint64 {
	return ^crc64.Update(^uint64(0), crc64.MakeTable(0x95ac9329ac4bc9b5), b)
}

// appendPayload appends the libraries of a catalog as FUNCTION DUMP returns them.
func appendPayload(out []byte, s *catalog.Snapshot) []byte {
	start := len(out)
	for _, source := range s.All(catalog.Libraries) {
		out = append(out, dumpFunction)
		switch n := len(source); {
		case n < 1<<6:
			out = append(out, byte(n))
		case n < 1<<14:
			out = append(out, 0x40|byte(n>>8), byte(n))
		default:
			out = binary.BigEndian.AppendUint32(append(out, 0x80), uint32(n))
		}
		out = append(out, source...)
	}
	out = binary.LittleEndian.AppendUint16(out, dumpVersion)
	return binary.LittleEndian.AppendUint64(out, dumpSum(out[start:]))
}

// readPayload returns the sources of the libraries in a payload.
func readPayload(payload []byte) (sources []string, _ resp.Error) {
	if len(payload) < dumpFooter {
		return nil, errPayload
	}
	body := payload[:len(payload)-8]
	in := codec.NewReader(body[:len(body)-2], errPayload)
	if binary.LittleEndian.Uint16(body[len(body)-2:]) > dumpVersion || binary.LittleEndian.Uint64(payload[len(body):]) != dumpSum(body) {
		return nil, errPayload
	}
	for in.Len() > 0 {
		kind, source := in.Uint8(), readText(&in)
		if in.Err() != nil || kind != dumpFunction {
			return nil, "ERR given type is not a function"
		}
		sources = append(sources, string(source))
	}
	return sources, ""
}

// readLength reads a length; packed says that a packed string follows instead.
func readLength(r *codec.Reader) (n int, packed bool) {
	switch first := r.Uint8(); first >> 6 {
	case 0:
		return int(first), false
	case 1:
		return int(first&63)<<8 | int(r.Uint8()), false
	case 2:
		n = int(r.Uint32())
		r.Require(first == 0x80 && n >= 0)
		return max(n, 0), false
	default:
		return 0, first == 0xc3
	}
}

func readText(r *codec.Reader) []byte {
	n, packed := readLength(r)
	if !packed {
		return r.Take(n)
	}
	from, _ := readLength(r)
	to, _ := readLength(r)
	if r.Require(to <= maxSource); r.Err() != nil {
		return nil
	}
	out := unpack(r.Take(from), to)
	r.Require(len(out) == to)
	return out
}

// unpack reads LZF up to a length. A byte below 32 is followed by as many bytes and one more. Any other begins a reference: 3 bits of its
// length less 2, where 7 says that the next byte adds to it, and 13 bits of its distance less 1.
func unpack(in []byte, length int) []byte {
	out := make([]byte, 0, length)
	r := codec.NewReader(in, errPayload)
	for r.Len() > 0 {
		c := int(r.Uint8())
		if c < 32 {
			out = append(out, r.Take(c+1)...)
			continue
		}
		n := c >> 5
		if n == 7 {
			n += int(r.Uint8())
		}
		from := len(out) - (c&31<<8 | int(r.Uint8())) - 1
		if from < 0 || len(out)+n+2 > length {
			return nil
		}
		for i := range n + 2 {
			out = append(out, out[from+i])
		}
	}
	return out
}
