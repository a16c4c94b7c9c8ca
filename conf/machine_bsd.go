//go:build unix && !linux

package conf

import "golang.org/x/sys/unix"

func sizeOf(st *unix.Statfs_t) int64 { return int64(st.Blocks) * int64(st.Bsize) }
