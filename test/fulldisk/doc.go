// Package fulldisk tests nodes whose disks are all full. Each node gets a small file system in memory, so the tests need root.
//
//	DISK_MB   the size of each disk in TestSpaceReturns (300)
package fulldisk
