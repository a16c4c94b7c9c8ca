package rows

import (
	"bytes"

	"github.com/rondokv/rondo/datatype/object"
)

// Scan is Reader.Scan for rows of keys as other nodes know them: each element has a row of its own, also where the store has packed the
// elements into the key row, and there is no index by score. A key row comes without its detached string: see AttachString.
// A scan that begins among the elements of a key calls Get, and so needs the partition's lock.
func Scan(r Reader, lo, hi []byte, fn func(key, row []byte) bool) error {
	more, err := restOfPack(r, lo, hi, fn)
	if !more || err != nil {
		return err
	}
	var bad error
	err = object.ScanWithoutStrings(r, lo, hi, func(key, row []byte) bool {
		if object.InIndex(key) {
			return true
		}
		if !fn(key, row) {
			return false
		}
		more, bad = object.EachPacked(key, row, func(key, row []byte) bool { return bytes.Compare(key, hi) < 0 && fn(key, row) })
		return more && bad == nil
	})
	if err == nil {
		err = bad
	}
	return err
}

// restOfPack is for a scan that begins among the elements of a key: the key row, which may have them, lies before that.
func restOfPack(r Reader, lo, hi []byte, fn func(key, row []byte) bool) (more bool, err error) {
	k, err := object.ParseRowKey(lo)
	if err != nil || len(k.Sub) == 0 {
		return true, nil // lo is a bound, or the key of a key row
	}
	owner := lo[:len(lo)-len(k.Sub)]
	if _, end := object.ElementRange(owner); bytes.Compare(lo, end) >= 0 {
		return true, nil // lo is behind the key, which may be lost: a fetch goes on from there
	}
	row, err := r.Get(nil, owner)
	if err != nil || row == nil {
		return true, err
	}
	return object.EachPacked(owner, row, func(key, row []byte) bool {
		return bytes.Compare(key, lo) < 0 || bytes.Compare(key, hi) < 0 && fn(key, row)
	})
}
