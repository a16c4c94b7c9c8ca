package command

import (
	"fmt"
	"slices"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/datatype/bloom"
	"github.com/rondokv/rondo/resp"
)

// onLayers returns an operation that reads the layers of a Bloom filter. absent is the reply for a missing filter.
func onLayers(key []byte, db uint8, absent resp.Value, eval func(r keyRows, layers []bloom.Layer) resp.Value) Op {
	return newSeeking(key, db, func(r keyRows) resp.Value {
		if err := mismatch(r.state(), object.TypeBloom); err != "" {
			return err.Value()
		}
		r.scan(bloom.LayerRun())
		layers := bloom.AppendLayers(nil, r.state())
		if r.lacking() || len(layers) == 0 {
			return absent
		}
		return eval(r, layers)
	})
}

// filterTotals are sums over the layers of a filter.
type filterTotals struct{ capacity, bytes, items int64 }

func totalsOfFilter(layers []bloom.Layer) (t filterTotals) {
	for i := range layers {
		l := &layers[i]
		t.capacity, t.bytes, t.items = t.capacity+int64(l.Capacity), t.bytes+l.Bytes(), t.items+l.Count
	}
	return t
}

// parseBFCard parses BF.CARD: https://redis.io/commands/bf.card
func parseBFCard(args [][]byte, db uint8) (Op, resp.Value) {
	return onLayers(args[1], db, resp.Int(0), func(_ keyRows, layers []bloom.Layer) resp.Value {
		return resp.Int(totalsOfFilter(layers).items)
	}), resp.Value{}
}

// parseBFInfo parses BF.INFO: https://redis.io/commands/bf.info
func parseBFInfo(args [][]byte, db uint8) (Op, resp.Value) {
	if len(args) > 3 {
		return nil, resp.WrongArity("bf.info").Value()
	}
	all, words := len(args) == 2, []string{"capacity", "size", "filters", "items", "expansion"} // in the order of filterInfo
	field := slices.IndexFunc(words, func(word string) bool { return !all && isWord(args[2], word) })
	return onLayers(args[1], db, errNoFilter.Value(), func(_ keyRows, layers []bloom.Layer) resp.Value {
		info := filterInfo(layers)
		switch {
		case all:
			return resp.Map(info...)
		case field < 0:
			return resp.Err("Invalid information value")
		}
		name, value := info[2*field], info[2*field+1]
		return resp.Versioned(resp.Array(value), resp.Map(name, value))
	}), resp.Value{}
}

// filterInfo returns the names and values of BF.INFO.
func filterInfo(layers []bloom.Layer) []resp.Value {
	totals, expansion := totalsOfFilter(layers), resp.Nil()
	if n := layers[len(layers)-1].Expansion; n > 0 {
		expansion = resp.Int(int64(n))
	}
	return []resp.Value{
		resp.Simple("Capacity"), resp.Int(totals.capacity),
		resp.Simple("Size"), resp.Int(totals.bytes),
		resp.Simple("Number of filters"), resp.Int(int64(len(layers))),
		resp.Simple("Number of items inserted"), resp.Int(totals.items),
		resp.Simple("Expansion rate"), expansion,
	}
}

// parseBFDebug parses BF.DEBUG, which returns the number of items and a line for each layer.
func parseBFDebug(args [][]byte, db uint8) (Op, resp.Value) {
	return onLayers(args[1], db, errNoFilter.Value(), func(_ keyRows, layers []bloom.Layer) resp.Value {
		lines := []resp.Value{resp.BulkString(fmt.Sprintf("size:%d", totalsOfFilter(layers).items))}
		for i := range layers {
			l := &layers[i]
			lines = append(lines, resp.BulkString(fmt.Sprintf("bytes:%d bits:%d hashes:%d hashwidth:128 capacity:%d size:%d ratio:%.6g",
				l.Bytes(), 8*l.Bytes(), l.Hashes, l.Capacity, l.Count, l.Rate())))
		}
		return resp.Array(lines...)
	}), resp.Value{}
}
