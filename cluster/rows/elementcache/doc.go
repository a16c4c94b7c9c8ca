// Package elementcache keeps in memory what the store has of some elements of some keys, so that a pop, the first hundred of a list or the
// best ten of a sorted set need no walk through the store.
//
// Of each key it has up to object.Type.RunsPerCommand runs, which do not overlap. A run is all rows that are stored between two subs, tombstones too.
//
//	subs in the store   a  b  c  d  e  f  g  h  i  j
//	run                       [c  d  e  f )
//
// A scan from d on is answered up to f by the run, and from f on by the store, which makes the run longer. A scan that begins outside of the run begins a
// new one in its place. What lies far before the places where scans begin is let go: a queue moves through its subs.
//
// Invariant: a run is what the store has, or will have once the writes that Put was told of are in it. So whoever writes rows tells the
// cache, and calls Forget when the store has refused them.
//
// The rows of a key are read and written under one mutex, that of its partition. So runs need none. The cache's own mutexes guard
// only which runs there are: a run may be let go at any time, for room, by whoever reads another key.
//
// The cache also keeps the names of long collections in the order of a scan: see Window.
package elementcache
