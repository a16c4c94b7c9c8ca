package conf

// SharedMemoryFlags returns flags of rondo server with which so many nodes together use as much memory as a single node with its data in dir.
func SharedMemoryFlags(dir string, nodes int) []string {
	single := Default()
	if resolved, err := single.Resolve(Probe(dir)); err == nil {
		single = resolved
	}
	part := func(whole, leastMiB int64) string {
		return FormatSize(max(whole/int64(nodes)>>20, leastMiB) << 20)
	}
	return []string{"--memory.limit", part(single.MemoryLimit, 64), "--cache.rows", part(single.CacheRows, 8), "--cache.blocks", part(single.CacheBlocks, 8)}
}
