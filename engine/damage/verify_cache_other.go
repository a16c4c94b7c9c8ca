//go:build !linux

package damage

// DropCache does nothing: the kernel may have the table in memory.
func (t *Table) DropCache() {}
