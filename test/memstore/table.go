package memstore

import (
	"bytes"
	"errors"

	"github.com/rondokv/rondo/datatype/object"
)

var errTable = errors.New("memstore: the rows of a table do not ascend, or their range is in use")

// table implements object.Table.
type table struct {
	tableRows
	s *Store
}

// tableRows collects the rows of a table.
type tableRows struct{ rows []object.Write }

// NewTable begins a table that the store can ingest.
func (s *Store) NewTable() (object.Table, error) { return &table{s: s}, nil }

func (t *tableRows) Add(key, row []byte) error {
	if n := len(t.rows); n > 0 && bytes.Compare(t.rows[n-1].Key, key) >= 0 {
		return errTable
	}
	t.rows = append(t.rows, object.Write{Key: bytes.Clone(key), Row: bytes.Clone(row)})
	return nil
}

func (t *table) Finish() error { return t.s.Sync() }

// Ingest makes the rows durable ahead of the batches since Finish, as the store on disks does.
func (t *table) Ingest() error {
	if len(t.rows) == 0 {
		return nil
	}
	empty := true
	err := t.s.Scan(t.rows[0].Key, append(bytes.Clone(t.rows[len(t.rows)-1].Key), 0), func(key, _ []byte) bool {
		empty = len(key) < object.ScanKeyLen // the row of a database
		return empty
	})
	if err != nil {
		return err
	}
	if !empty {
		return errTable
	}
	b := batch{writes: t.rows}
	b.apply(t.s.tree)
	b.apply(t.s.durable)
	return nil
}

func (t *tableRows) Close() { t.rows = nil }
