package damage

import (
	"bytes"
	"errors"
	"slices"

	"github.com/rondokv/rondo/engine/blocksum"
)

// Correction is the right value of a byte in a table.
type Correction struct {
	Offset int64
	Value  byte
}

// FlippedBit checks the block in which a key would be. It returns a correction if one bit of that block has flipped, and otherwise nil.
func (t *Table) FlippedBit(key []byte) (*Correction, error) {
	rows, _, err := t.Blocks()
	if err != nil {
		return nil, err
	}
	separators, err := t.separators()
	i, _ := slices.BinarySearchFunc(separators, key, bytes.Compare)
	if err != nil || i >= len(rows) {
		return nil, err
	}
	if err := t.Check(rows[i]); !errors.Is(err, errChecksum) {
		return nil, err
	}
	at, mask, found := blocksum.FlippedBit(t.room)
	if !found {
		return nil, nil
	}
	return &Correction{Offset: int64(rows[i].Offset) + int64(at), Value: t.room[at] ^ mask}, nil
}
