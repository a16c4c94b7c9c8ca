package peer

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/klauspost/compress/s2"

	"github.com/rondokv/rondo/cluster/wire"
)

// noise returns bytes that cannot be compressed, except for a part in the middle.
func noise(n int) []byte {
	r := rand.New(rand.NewPCG(1, uint64(n)))
	b := make([]byte, n)
	for i := range b {
		if i < n/3 || i > n/2 {
			b[i] = byte(r.Uint32())
		}
	}
	return b
}

// TestPieces cuts frames and joins them again. Each piece fits into the buffer of a busy connection, and memory grows as pieces
// arrive.
func TestPieces(t *testing.T) {
	for _, n := range []int{1, pieceData - 1, pieceData, pieceData + 1, 3 * pieceData, 3_000_000} {
		frame := noise(n)
		c, j := cutter{rest: frame}, joiner{}
		for came := 0; ; {
			f := c.append(nil)
			kind, body, err := wire.Control(f)
			if err != nil || kind != kindPiece || len(f) > bigBuffer {
				t.Fatalf("%s of %d bytes: %v", kind, len(f), err)
			}
			size, err := j.begins(body)
			if want := map[bool]int{true: n}[came == 0]; err != nil || size != want {
				t.Fatalf("after %d bytes a frame of %d begins, want %d: %v", came, size, want, err)
			}
			got, err := j.add(body)
			if err != nil {
				t.Fatal(err)
			}
			if came = n - len(c.rest); cap(j.buf) > 4*came {
				t.Fatalf("%d bytes have come and %d are kept", came, cap(j.buf))
			}
			if len(c.rest) > 0 {
				if got != nil {
					t.Fatal("whole too early")
				}
				continue
			}
			if !bytes.Equal(got, frame) || j.buf != nil || j.left != 0 {
				t.Fatalf("%d bytes came back of %d; left behind: %+v", len(got), n, j)
			}
			break
		}
	}
}

func pieceBody(left uint32, flags byte, data []byte) []byte {
	return append(append(binary.BigEndian.AppendUint32(nil, left), flags), data...)
}

func TestBadPieces(t *testing.T) {
	data := make([]byte, 100)
	for name, c := range map[string]struct {
		bodies [][]byte
		want   error
	}{
		"no data":            {[][]byte{pieceBody(5, 0, nil)}, wire.ErrMalformed},
		"short":              {[][]byte{{1, 2}}, wire.ErrMalformed},
		"unknown flag":       {[][]byte{pieceBody(5, 2, data)}, wire.ErrMalformed},
		"too much at once":   {[][]byte{pieceBody(5, 0, make([]byte, pieceData+1))}, wire.ErrMalformed},
		"packs too much":     {[][]byte{pieceBody(5, piecePacked, s2.Encode(nil, make([]byte, pieceData+1)))}, wire.ErrMalformed},
		"packs nothing":      {[][]byte{pieceBody(5, piecePacked, s2.Encode(nil, nil))}, wire.ErrMalformed},
		"is not packed":      {[][]byte{pieceBody(5, piecePacked, []byte{50, 0xff, 0xff})}, wire.ErrMalformed},
		"frame too long":     {[][]byte{pieceBody(wire.MaxFrame, 0, data)}, wire.ErrTooLarge},
		"goes on with less":  {[][]byte{pieceBody(1000, 0, data), pieceBody(500, 0, data)}, wire.ErrMalformed},
		"goes on with more":  {[][]byte{pieceBody(1000, 0, data), pieceBody(1000, 0, data)}, wire.ErrMalformed},
		"another in between": {[][]byte{pieceBody(1000, 0, data), pieceBody(0, 0, data)}, wire.ErrMalformed},
	} {
		var j joiner
		var err error
		for _, b := range c.bodies {
			if _, err = j.begins(b); err == nil {
				_, err = j.add(b)
			}
		}
		if !errors.Is(err, c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// FuzzPieces joins arbitrary pieces. Its twin keeps all of them and decodes them only after the last one.
func FuzzPieces(f *testing.F) {
	f.Add([]byte("abcdefghij"), uint8(3), false)
	f.Add(make([]byte, 1000), uint8(200), true)
	f.Add([]byte{0, 0, 0, 9, 1, 3, 3, 3}, uint8(255), true)
	f.Fuzz(func(t *testing.T, b []byte, step uint8, pack bool) {
		var j joiner
		_, _ = j.begins(b) // as it is
		if frame, err := j.add(b); err == nil && len(frame) > pieceData {
			t.Fatalf("%d bytes of one piece", len(frame))
		}
		var twin []byte
		j = joiner{}
		for rest := b; len(rest) > 0; {
			data := rest[:min(len(rest), int(step)+1)]
			rest = rest[len(data):]
			twin = append(twin, data...)
			flags := byte(0)
			if pack {
				data, flags = s2.Encode(nil, data), piecePacked
			}
			frame, err := j.add(pieceBody(uint32(len(rest)), flags, data))
			if err != nil {
				t.Fatal(err)
			}
			if len(rest) == 0 && !bytes.Equal(frame, twin) || len(rest) > 0 && frame != nil {
				t.Fatalf("%x, want %x", frame, twin)
			}
		}
	})
}
