// Package pinned keeps file operations inside an open directory, wherever its path leads later.
//
// A mount, a rename or a changed symbolic link gives a path another meaning. A Dir therefore replaces the path by an anchor: Linux's name
// for the open directory, /proc/self/fd/N. Unlike an os.Root, an anchor works with every library that takes paths, and follows symbolic
// links from the directory to other disks.
//
// Without /proc, as on macOS, a Dir uses the path, and checks before each operation that it still leads to the directory.
package pinned
