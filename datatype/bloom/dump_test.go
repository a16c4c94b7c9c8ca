package bloom

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

func (r *replica) rows(run object.Run) (rows []Row) {
	for sub, value := range r.InRun(&run) {
		rows = append(rows, Row{sub, value})
	}
	return rows
}

func sampleDump(t testing.TB) []byte {
	r := newReplicas(1)[0]
	r.fill(t, Options{0.01, 2, 500}, numbered("", 5))
	return AppendDump(nil, r.rows(object.Run{To: []byte{0xff}}))
}

// If the hash of an item or the name of a row changed, stored filters would lose their items.
func TestStoredBytesAreStable(t *testing.T) {
	dump := sampleDump(t)
	if got := binary.BigEndian.Uint32(dump[len(dump)-crc32.Size:]); got != 0xae7b8d37 {
		t.Errorf("the checksum is %#x", got)
	}
}

func TestDamagedDumpsAreRefused(t *testing.T) {
	dump := sampleDump(t)
	for i := len(dumpMagic); i < len(dump); i++ {
		flipped := bytes.Clone(dump)
		flipped[i] ^= 1
		for _, bad := range [][]byte{dump[:i], flipped} {
			if _, err := ParseDump(bad); !errors.Is(err, ErrDamaged) {
				t.Fatalf("damage at %d: %v", i, err)
			}
		}
	}
}

// FuzzChunk adds the checksum to its input. A chunk that is accepted has one encoding, and makes a filter that works.
func FuzzChunk(f *testing.F) {
	dump := sampleDump(f)
	f.Add(dump[:len(dump)-crc32.Size], uint64(1))
	f.Add(dump[:len(dumpMagic)+layerSubLen+8], uint64(1<<33))
	f.Fuzz(func(t *testing.T, body []byte, iterator uint64) {
		chunk := binary.BigEndian.AppendUint32(bytes.Clone(body), crc32.ChecksumIEEE(body))
		rows, err := ParseDump(chunk)
		if err != nil {
			return
		}
		if !bytes.Equal(AppendDump(nil, rows), chunk) {
			t.Fatal("the rows encode differently")
		}
		r, items := newReplicas(1)[0], numbered("new", 3)
		for _, row := range rows {
			r.Apply(&object.Change{SetElement: true, Sub: row.Sub, Bytes: row.Over(nil)}, r.stamp())
		}
		added, err := r.add(DefaultOptions(), items)
		if r.found(t, items[:len(added)]) != len(added) {
			t.Fatalf("an added item is absent: %v", err)
		}
		next, chunk := Chunk(AppendLayers(nil, &r.KeyState), int64(iterator>>1), r.rows)
		if _, err := ParseDump(chunk); next != 0 && err != nil {
			t.Fatalf("the chunk before %d: %v", next, err)
		}
	})
}
