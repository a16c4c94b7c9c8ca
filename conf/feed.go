package conf

import (
	"strings"
	"time"
)

// FeedPrefixList is feed.prefixes as a list.
func (c Config) FeedPrefixList() []string { return listWords(c.FeedPrefixes) }

func feedSettings() []Setting {
	database := func(c *Config) *int { return &c.FeedDB }
	return []Setting{
		{
			Name: "feed.db", Group: groupFeed, Runtime: true, Ring: true,
			Doc:   "Turns the [change feed](feed.md) on. This database holds its streams.",
			codec: withWord(integer(1, databases-1, database), "a database from 1 to 15, or off", "off", 0, database),
		}, {
			Name: "feed.prefixes", Group: groupFeed, Runtime: true, Ring: true,
			Doc: "The feed covers the keys that begin with one of these prefixes. Not set: all keys.",
			codec: textCodec(KindList, "key prefixes such as session:,order:", func(c *Config) *string { return &c.FeedPrefixes },
				func(text string) (string, bool) { return strings.Join(listWords(text), ","), true }).separatedBy(","),
		}, {
			Name: "feed.events", Group: groupFeed, Runtime: true, Ring: true,
			Doc:   "The classes of events in the feed, with the letters of `notify-keyspace-events`.",
			codec: eventClasses(func(c *Config) *string { return &c.FeedEvents }),
		}, {
			Name: "feed.keep", Group: groupFeed, Runtime: true, Ring: true,
			Doc: "How long the feed keeps an entry, whether or not it was read.",
			codec: duration("a duration from 1s to 8760h, such as 24h", span{lo: time.Second, hi: 365 * 24 * time.Hour},
				func(c *Config) *time.Duration { return &c.FeedKeep }),
		}, {
			Name: "feed.streams", Group: groupFeed, Runtime: true, Ring: true,
			Doc:   "Number of streams in the feed. Each has the events of an equal range of slots.",
			codec: integer(1, 256, func(c *Config) *int { return &c.FeedStreams }),
		}, {
			Name: "outbox.max-bytes", Group: groupFeed, Unit: "bytes", Runtime: true, Ring: true,
			Doc:   "Size limit of the events on a node that have not reached the feed. Above it, the node refuses the writes that the feed covers.",
			codec: size(64*kb, 64*tb, func(c *Config) *int64 { return &c.OutboxMaxBytes }),
		},
	}
}
