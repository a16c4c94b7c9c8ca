// Package leftover purges live rows that no longer show, such as the trimmed entries of a stream.
//
// Writes add their keys to a List, which is in memory only. A Search finds the keys that are missing from it. Only a key's primary purges.
package leftover
