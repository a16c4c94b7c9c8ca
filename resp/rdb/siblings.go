package rdb

import "fmt"

// NoteSiblings writes a note that the file has only the newest of a string's values. File returns the note as a notice.
func (w *FileWriter) NoteSiblings(k Key, values int) error {
	return w.skip(fmt.Sprintf("older siblings (%d) of the key", values-1), k)
}
