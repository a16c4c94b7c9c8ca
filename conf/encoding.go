package conf

import "math"

// encodingSettings are Redis's limits for its compact encodings.
func encodingSettings() []Setting {
	count := func(field func(*Config) *int) codec { return integer(0, math.MaxInt32, field) }
	bytes := func(field func(*Config) *int64) codec { return size(0, 1*tb, field) }
	const inert = "No effect: "
	all := []Setting{
		{
			Name: "hash-max-listpack-entries", Redis: "hash-max-ziplist-entries",
			Doc:   "Most fields of a listpack hash.",
			codec: count(func(c *Config) *int { return &c.HashEntries }),
		}, {
			Name: "hash-max-listpack-value", Redis: "hash-max-ziplist-value", Unit: "bytes",
			Doc:   "Longest field or value of a listpack hash.",
			codec: bytes(func(c *Config) *int64 { return &c.HashValue }),
		}, {
			Name:  "set-max-intset-entries",
			Doc:   "Most members of an intset.",
			codec: count(func(c *Config) *int { return &c.IntSetEntries }),
		}, {
			Name: "zset-max-listpack-entries", Redis: "zset-max-ziplist-entries",
			Doc:   "Most members of a listpack sorted set.",
			codec: count(func(c *Config) *int { return &c.ZSetEntries }),
		}, {
			Name: "zset-max-listpack-value", Redis: "zset-max-ziplist-value", Unit: "bytes",
			Doc:   "Longest member of a listpack sorted set.",
			codec: bytes(func(c *Config) *int64 { return &c.ZSetValue }),
		}, {
			Name: "list-max-listpack-size", Redis: "list-max-ziplist-size", Inert: true,
			Doc:   inert + "lists are not stored in listpacks.",
			codec: integer(math.MinInt32, math.MaxInt32, func(c *Config) *int { return &c.ListSize }),
		}, {
			Name: "list-compress-depth", Inert: true,
			Doc:   inert + "lists are not stored in listpacks.",
			codec: count(func(c *Config) *int { return &c.ListCompressDepth }),
		}, {
			Name: "stream-node-max-entries", Inert: true,
			Doc:   inert + "each entry of a stream is stored by itself.",
			codec: count(func(c *Config) *int { return &c.StreamNodeEntries }),
		}, {
			Name: "stream-node-max-bytes", Unit: "bytes", Inert: true,
			Doc:   inert + "each entry of a stream is stored by itself.",
			codec: bytes(func(c *Config) *int64 { return &c.StreamNodeBytes }),
		}, {
			Name: "hll-sparse-max-bytes", Unit: "bytes", Inert: true,
			Doc:   inert + "all replicas must encode a HyperLogLog alike.",
			codec: bytes(func(c *Config) *int64 { return &c.HLLSparseBytes }),
		},
	}
	for i := range all {
		s := &all[i]
		s.Group, s.Runtime, s.Ring, s.Alias = groupEncodings, true, true, s.Redis != ""
		if !s.Alias {
			s.Redis = s.Name
		}
	}
	return all
}
