// Package sizing derives the buffers, caches and workers of a node from its machine. It is pure.
//
// A small node has fixed numbers. A large node multiplies them by a quarter of its cores, as far as its memory, disk and file limit allow.
// No size is stored or sent to a peer, so nodes of different sizes work together, and a directory opens with any sizes.
package sizing
