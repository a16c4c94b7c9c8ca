//go:build !unix

package node

func openFiles() (limit uint64, known bool) { return 0, false }
