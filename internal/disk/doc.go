// Package disk has safe operations on files. Replace replaces a small file so that a crash or a power cut leaves either the old contents
// or the new. A Dir keeps operations inside an open directory.
package disk
