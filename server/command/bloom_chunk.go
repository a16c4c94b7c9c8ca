package command

import (
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/datatype/bloom"
	"github.com/rondokv/rondo/resp"
)

const errFilterIterator resp.Error = "ERR Second argument must be numeric"

// parseBFScanDump parses BF.SCANDUMP: https://redis.io/commands/bf.scandump
func parseBFScanDump(args [][]byte, db uint8) (Op, resp.Value) {
	iterator, ok := resp.ParseInt(args[2])
	if !ok || iterator < 0 {
		return nil, errFilterIterator.Value()
	}
	return onLayers(args[1], db, errNoFilter.Value(), func(r keyRows, layers []bloom.Layer) resp.Value {
		next, chunk := bloom.Chunk(layers, iterator, func(run object.Run) (rows []bloom.Row) {
			for _, e := range r.scan(run) {
				rows = append(rows, bloom.Row{Sub: e.name, Value: e.value})
			}
			return rows
		})
		return resp.Array(resp.Int(next), resp.Bulk(chunk))
	}), resp.Value{}
}

// parseBFLoadChunk parses BF.LOADCHUNK: https://redis.io/commands/bf.loadchunk. The first chunk replaces a filter, and the others add to it.
func parseBFLoadChunk(args [][]byte, db uint8) (Op, resp.Value) {
	iterator, ok := resp.ParseInt(args[2])
	if !ok || iterator < 0 {
		return nil, errFilterIterator.Value()
	}
	rows, err := bloom.ParseDump(args[3])
	if err == nil && iterator != bloom.FirstChunk {
		return onLayers(args[1], db, errNoFilter.Value(), func(r keyRows, layers []bloom.Layer) resp.Value {
			return addChunk(r, len(layers), rows)
		}), resp.Value{}
	}
	return newKeyOp(object.TypeBloom, args[1], db, func(_ *object.Input, k *object.KeyState, m *object.Mutation) resp.Value {
		if err != nil {
			return filterError(err)
		}
		expireAt := int64(0)
		if k.Exists() {
			expireAt = k.ExpireAt()
		}
		storeResult(m, 0, k, len(rows), func(i int) (sub, value []byte) { return rows[i].Sub, rows[i].Value })
		if expireAt != 0 {
			m.Expire(0, expireAt)
		}
		return resp.OK()
	}), resp.Value{}
}

// addChunk loads rows into a filter with so many layers. A layer is new if the source has grown since its first chunk.
func addChunk(r keyRows, layers int, rows []bloom.Row) resp.Value {
	for _, row := range rows {
		stored, found := r.get(row.Sub)
		if row.IsLayer() && !found {
			layers++
		}
		r.set(row.Sub, row.Over(stored))
	}
	if layers > bloom.MaxLoadedLayers {
		return filterError(bloom.ErrLayers)
	}
	return resp.OK()
}

// notifyChunk is the notifier of BF.LOADCHUNK. The first chunk writes the expiry again, which is no event.
func notifyChunk(o *noting, ts []touch) {
	ts[0].expires = false
	o.changed("bf.loadchunk", ts)
}
