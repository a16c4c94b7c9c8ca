// Package cache uses a node as a cache with a bound on its data, beside redis-server with the same bound, and compares what they keep.
//
// With -short only allkeys-lru is tried. A client asks for keys by a zipfian trace, and stores what is missing. All values together are three times the bound. Both servers get the same trace.
//
//	CACHE_KEYS     keys that there are (100000; 20000 with -short)
//	CACHE_ASKS     how many are asked for (1000000; 300000 with -short)
package cache
