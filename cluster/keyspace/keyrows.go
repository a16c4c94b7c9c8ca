package keyspace

import (
	"errors"

	"github.com/rondokv/rondo/datatype/object"
)

// Scanner is a store of rows.
type Scanner interface {
	// Scan calls fn with the rows of [lo, hi) in ascending order until fn returns false. key and row are valid during fn only.
	Scan(lo, hi []byte, fn func(key, row []byte) bool) error
}

// SkipAfter is how many element rows of one key a scan reads in turn before it jumps behind the rest of them.
const SkipAfter = 32

// ScanKeyRows calls fn with the key rows of [lo, hi) in ascending order until fn returns false. It leaves out element rows, so it costs
// about the same for long collections and for short ones, and rows of databases. What fn is given is valid during the call only.
func ScanKeyRows(store Scanner, lo, hi []byte, fn func(rk object.RowKey, key, row []byte) (bool, error)) error {
	for lo != nil {
		var bad error
		var from []byte
		elements := 0
		err := object.ScanWithoutStrings(store, lo, hi, func(key, row []byte) bool {
			rk, err := object.ParseRowKey(key)
			if err != nil {
				bad = err
				return false
			}
			if len(rk.Sub) == 0 {
				elements = 0
				if rk.Database {
					return true
				}
				more := false
				more, bad = fn(rk, key, row)
				return more && bad == nil
			}
			if elements++; elements < SkipAfter {
				return true
			}
			_, from = object.ElementRange(key[:len(key)-len(rk.Sub)])
			return false
		})
		if err = errors.Join(err, bad); err != nil {
			return err
		}
		lo = from
	}
	return nil
}
