//go:build !unix

package tier

import "os"

func inode(os.FileInfo) uint64 { return 0 }
