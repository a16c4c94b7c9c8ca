package conf

import (
	"math"
	"slices"
	"strings"
	"time"
)

// FeedPrefixList is feed.prefixes as a list.
func (c Config) FeedPrefixList() []string { return strings.FieldsFunc(c.FeedPrefixes, endsPrefix) }

func endsPrefix(r rune) bool { return strings.ContainsRune(", \t\r\n", r) }

const expectPrefixes = `key prefixes such as session:,order: or ["session:", "{app}:"]; a prefix cannot contain a space or a comma, or end with *; in YAML, quote each prefix`

// parsePrefixes reads a,b or a YAML list. It refuses a pattern and stray quotes, because the feed would silently lack the intended keys.
func parsePrefixes(text string) (string, bool) {
	prefixes, err := decodeList[string](text, math.MaxInt)
	if err != nil {
		prefixes = strings.FieldsFunc(text, endsPrefix)
	}
	mistaken := func(p string) bool {
		return p == "" || p == "-" || strings.ContainsAny(p[:1], `["'#`) || strings.HasSuffix(p, "*") || strings.ContainsFunc(p, endsPrefix)
	}
	return strings.Join(prefixes, ","), !slices.ContainsFunc(prefixes, mistaken) && (len(prefixes) > 0 || strings.Trim(text, "[ ]") == "")
}

// feedClasses is eventClasses with at least one class that writes cause.
func feedClasses(field func(*Config) *string) codec {
	k := eventClasses(field)
	set := k.set
	k.Expects = "one or more letters of Ag$lshzxetdn"
	k.set = func(c *Config, text string) bool { return strings.Trim(text, "KEm") != "" && set(c, text) }
	return k
}

func feedSettings() []Setting {
	database := func(c *Config) *int { return &c.FeedDB }
	maxBytes := func(c *Config) *int64 { return &c.FeedMaxBytes }
	valueBytes := func(c *Config) *int64 { return &c.FeedValueBytes }
	return []Setting{
		{
			Name: "feed.db", Group: groupFeed, Runtime: true, Ring: true,
			Doc:   "Database for the streams of the [change feed](feed.md), which turns the feed on.",
			codec: withWord(integer(1, maxDatabases-1, database), "a database from 1 to 127, or off", "off", 0, database),
		}, {
			Name: "feed.prefixes", Group: groupFeed, Runtime: true, Ring: true,
			Doc:   "Prefixes of the keys that the feed covers. Default: all keys.",
			codec: textCodec(KindList, expectPrefixes, func(c *Config) *string { return &c.FeedPrefixes }, parsePrefixes),
		}, {
			Name: "feed.events", Group: groupFeed, Runtime: true, Ring: true,
			Doc:   "Classes of events in the feed, as in `notify-keyspace-events`.",
			codec: feedClasses(func(c *Config) *string { return &c.FeedEvents }),
		}, {
			Name: "feed.keep", Group: groupFeed, Runtime: true, Ring: true,
			Doc: "How long the feed keeps an entry, read or unread.",
			codec: duration("a duration from 1s to 365d, such as 24h or 7d", span{lo: time.Second, hi: 365 * 24 * time.Hour},
				func(c *Config) *time.Duration { return &c.FeedKeep }),
		}, {
			Name: "feed.max-bytes", Group: groupFeed, Unit: "bytes", Runtime: true, Ring: true,
			Doc:   "[Size limit](feed.md#disk-space) of all the feed's streams together. `auto`: a tenth of the disk or of `maxmemory`, whichever is smaller, at least 8mb.",
			codec: size(64*kb, 64*tb, maxBytes).orWord("auto", Auto, maxBytes),
		}, {
			Name: "feed.expired-values", Group: groupFeed, Unit: "bytes", Runtime: true, Ring: true,
			Doc:   "An `expired` entry has the key's [last value](feed.md#the-last-value-of-an-expired-key) if that is a string or a hash of at most this size.",
			codec: size(1, mb, valueBytes).orWord(Off, 0, valueBytes),
		}, {
			Name: "feed.streams", Group: groupFeed, Runtime: true, Ring: true,
			Doc:   "Number of the feed's streams, which divide the slots equally.",
			codec: integer(1, 256, func(c *Config) *int { return &c.FeedStreams }),
		}, {
			Name: "outbox.max-bytes", Group: groupFeed, Unit: "bytes", Runtime: true, Ring: true,
			Doc:   "Size limit of a node's undelivered records, separately for the [feed](feed.md#operation) and the [continuous backup](backup.md#guarantees-and-limits).",
			codec: size(64*kb, 64*tb, func(c *Config) *int64 { return &c.OutboxMaxBytes }),
		},
	}
}
