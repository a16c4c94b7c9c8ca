package node

import "github.com/rondokv/rondo/engine"

// tierFigures returns the figures of a store's tier, and nothing for a store without a tier.
func tierFigures(store *engine.Store) []figure {
	t := engine.TierOf(store)
	if t == nil {
		return nil
	}
	s := t.Status()
	return []figure{
		figureOf("local_limit_bytes", "The setting tier.local-bytes.", s.LocalLimit),
		figureOf("local_bytes", "Bytes of the tables, the stubs and the cache on the local disk.", s.LocalBytes),
		figureOf("remote_bytes", "Bytes of this node's tables in the tier.", s.RemoteBytes),
		figureOf("remote_tables", "Tables of this node in the tier.", s.RemoteTables),
		figureOf("cache_bytes", "Size of the cache of remote blocks on the local disk.", s.CacheBytes),
		figureOf("cache_hits_total", "Reads of remote tables that the cache on the local disk answered.", s.CacheHits),
		figureOf("cache_misses_total", "Reads of remote tables that the cache on the local disk could not answer.", s.CacheMisses),
		figureOf("gets_total", "Read requests to the tier.", s.Gets),
		figureOf("puts_total", "Uploads to the tier.", s.Puts),
		figureOf("lists_total", "Listings of the tier.", s.Lists),
		figureOf("deletes_total", "Delete requests to the tier.", s.Deletes),
		figureOf("failures_total", "Requests to the tier that failed.", s.Failures),
		figureOf("read_bytes_total", "Bytes read from the tier.", s.ReadBytes),
		figureOf("written_bytes_total", "Bytes written to the tier.", s.WrittenBytes),
		figureOf("unreachable", "1 during an outage of the tier.", b2i(s.Outage != nil)),
		figureOf("stuck", "1 while uploads, deletions or a recall fail.", b2i(s.Problem != nil)),
		figureOf("recalling", "1 from the start of a recall until tiering resumes.", b2i(s.Recalling)),
		figureOf("released", "1 when a recall is complete, and the node can start without a tier.", b2i(s.Released)),
	}
}
