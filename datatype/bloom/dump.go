package bloom

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"
	"strconv"

	"github.com/rondokv/rondo/datatype/object"
)

// Row is the row of a layer or a block, with the value that it shows.
type Row struct{ Sub, Value []byte }

// IsLayer reports whether the row is that of a layer.
func (r Row) IsLayer() bool { return r.Sub[0] == object.SubBloomLayer }

// The errors of ParseDump.
var (
	ErrForeign = errors.New("bloom: not a filter of Rondo")
	ErrDamaged = errors.New("bloom: damaged dump")
)

const (
	dumpMagic = "RONDOBF1"
	// MaxLoadedLayers limits the layers that dumps may give a filter. Each side of a split can have added MaxLayers.
	MaxLoadedLayers = 16 * MaxLayers
	// maxCount is the greatest count of a layer in a dump. The sum over all layers fits into an int64.
	maxCount = 1 << 40
)

// layerSizes has the number of blocks of each layer, by its id.
type layerSizes map[uint64]uint32

// holds reports whether a row is a block of one of the layers.
func (s layerSizes) holds(r Row) bool {
	if len(r.Sub) != blockSubLen || r.Sub[0] != object.SubBloomBlock || len(r.Value) != BlockBytes {
		return false
	}
	name := blockNameOf(r.Sub)
	return name.index < s[name.layer]
}

// AppendDump appends the dump of rows that are sorted by sub. It leaves out a block without its layer, which no command reads.
func AppendDump(dst []byte, rows []Row) []byte {
	start, sizes := len(dst), layerSizes{}
	dst = append(slices.Grow(dst, (len(rows)+1)*(blockSubLen+BlockBytes)), dumpMagic...)
	for _, r := range rows {
		if l, ok := parseLayer(r.Sub, r.Value); ok {
			sizes[l.id] = l.Blocks
			dst = binary.BigEndian.AppendUint64(append(dst, r.Sub...), uint64(min(max(l.Count, 0), maxCount)))
		} else if sizes.holds(r) {
			dst = append(append(dst, r.Sub...), r.Value...)
		}
	}
	return binary.BigEndian.AppendUint32(dst, crc32.ChecksumIEEE(dst[start:]))
}

// ParseDump checks a dump and returns its rows: at least one layer, and then the blocks. It does not keep dump.
func ParseDump(dump []byte) (rows []Row, err error) {
	if !bytes.HasPrefix(dump, []byte(dumpMagic)) {
		return nil, ErrForeign
	}
	end := len(dump) - crc32.Size
	if end <= len(dumpMagic) || crc32.ChecksumIEEE(dump[:end]) != binary.BigEndian.Uint32(dump[end:]) {
		return nil, ErrDamaged
	}
	sizes := layerSizes{}
	for rest := bytes.Clone(dump[len(dumpMagic):end]); len(rest) > 0; {
		r, n := sizes.parseRow(rest)
		if n == 0 || len(rows) > 0 && bytes.Compare(rows[len(rows)-1].Sub, r.Sub) >= 0 {
			return nil, ErrDamaged
		}
		rows, rest = append(rows, r), rest[n:]
	}
	return rows, nil
}

// parseRow returns the first row of b and its encoded length; 0 if it is invalid. It adds a layer to s.
func (s layerSizes) parseRow(b []byte) (Row, int) {
	const layerLen, blockLen = layerSubLen + 8, blockSubLen + BlockBytes
	switch {
	case b[0] == object.SubBloomLayer && len(b) >= layerLen:
		count := binary.BigEndian.Uint64(b[layerSubLen:])
		r := Row{Sub: b[:layerSubLen:layerSubLen], Value: strconv.AppendUint(nil, count, 10)}
		if l, ok := parseLayer(r.Sub, r.Value); ok && count <= maxCount && s[l.id] == 0 && len(s) < MaxLoadedLayers {
			s[l.id] = l.Blocks
			return r, layerLen
		}
	case len(b) >= blockLen:
		if r := (Row{Sub: b[:blockSubLen:blockSubLen], Value: b[blockSubLen:blockLen:blockLen]}); s.holds(r) {
			return r, blockLen
		}
	}
	return Row{}, 0
}

// Over returns the value of a row from ParseDump when it is loaded over a stored value, or over nil. No item of either is lost.
func (r Row) Over(stored []byte) []byte {
	if r.IsLayer() {
		loaded, _ := object.ParseCanonical(r.Value)
		had, _ := object.ParseCanonical(stored)
		return strconv.AppendInt(nil, max(loaded, had), 10)
	}
	if len(stored) != BlockBytes {
		return r.Value
	}
	united := bytes.Clone(r.Value)
	for i, b := range stored {
		united[i] |= b
	}
	return united
}

// FirstChunk is the iterator that comes with the first chunk, which has all layers and no block. Each later chunk has one layer and
// some of its blocks. An iterator names the next block: FirstChunk + (the place of its layer << 32 | its index). It is exact in a double.
const FirstChunk = 1

// chunkBlocks is the most blocks in a chunk.
const chunkBlocks = 1024

// Chunk is BF.SCANDUMP: it returns the chunk at an iterator and the next iterator. A scan begins and ends with the iterator 0.
// scan returns the live rows of a run. REQUIRES: iterator is not negative.
func Chunk(layers []Layer, iterator int64, scan func(object.Run) []Row) (next int64, chunk []byte) {
	if iterator == 0 {
		rows := make([]Row, len(layers))
		for i := range layers {
			rows[i] = layers[i].row()
		}
		return FirstChunk, AppendDump(nil, rows)
	}
	place, index := (iterator-FirstChunk)>>32, uint32(iterator-FirstChunk)
	if place >= int64(len(layers)) {
		return 0, nil
	}
	l := &layers[place]
	blocks := scan(object.Run{From: l.appendBlockSub(nil, index), To: l.appendBlockSub(nil, l.Blocks), Most: chunkBlocks})
	next = (place + 1) << 32
	if len(blocks) == chunkBlocks {
		next = place<<32 + int64(blockNameOf(blocks[len(blocks)-1].Sub).index) + 1
	}
	return FirstChunk + next, AppendDump(nil, append([]Row{l.row()}, blocks...))
}

func (l *Layer) row() Row { return Row{Sub: l.sub, Value: strconv.AppendInt(nil, l.Count, 10)} }
