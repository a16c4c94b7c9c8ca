//go:build !linux

package verify

// DropCache does nothing: the kernel may have the table in memory.
func (t *Table) DropCache() {}
