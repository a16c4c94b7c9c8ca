package bulkload

import (
	"github.com/rondokv/rondo/cluster/internal/inventory"
	"github.com/rondokv/rondo/engine/object"
)

// maxEntryBytes limits the memory of a chunk's journal and expiry entries.
const maxEntryBytes = 12 << 20

// chunk has the rows that were received since the position was stored.
type chunk struct {
	rows    []object.Write // until there are enough for a table
	table   object.Table
	journal []object.Write
	counted inventory.Load

	count, bytes, keyBytes int
}

func (c *chunk) add(key, row []byte) error {
	c.count, c.bytes, c.keyBytes = c.count+1, c.bytes+len(key)+len(row), c.keyBytes+len(key)
	if c.table != nil {
		return c.table.Add(key, row)
	}
	c.rows = append(c.rows, object.Write{Key: key, Row: row})
	return nil
}

func (c *chunk) beginTable(target Target) (err error) {
	c.table, err = target.NewTable()
	for i := 0; i < len(c.rows) && err == nil; i++ {
		err = c.table.Add(c.rows[i].Key, c.rows[i].Row)
		target.Yield()
	}
	c.rows = nil
	return err
}

func (c *chunk) full(l Limits) bool {
	const entryOverhead = 96
	entries := len(c.journal) + len(c.counted.Entries)
	return c.bytes >= l.MaxTable || entries*(entryOverhead+c.keyBytes/max(c.count, 1)) >= maxEntryBytes
}

func (c *chunk) reset() {
	if c.table != nil {
		c.table.Close()
	}
	*c = chunk{counted: inventory.Load{First: c.counted.First}}
}
