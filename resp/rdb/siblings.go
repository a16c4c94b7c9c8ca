package rdb

import (
	"errors"
	"fmt"
)

// ErrSiblings means that a string has several values, and the Format does not allow dropping the older values.
var ErrSiblings = errors.New("it has siblings, and an RDB file holds only one value of a key")

// DropSiblings writes a note that the file lacks so many older values of a string. File returns the note as a notice.
func (w *FileWriter) DropSiblings(k Key, older int) error {
	if !w.format.DropSiblings {
		return ErrSiblings
	}
	return w.skip(fmt.Sprintf("older siblings (%d) of the key", older), k)
}
