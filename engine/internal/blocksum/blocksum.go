package blocksum

import (
	"encoding/binary"

	"github.com/cockroachdb/pebble/v2/sstable/block"
)

// Matches reports whether a block is intact. stored is the block with its trailer.
func Matches(sum *block.Checksummer, stored []byte) bool {
	n := len(stored) - block.TrailerLen
	return sum.Checksum(stored[:n], stored[n]) == binary.LittleEndian.Uint32(stored[n+1:])
}
