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
			Doc:   "Turns the [change feed](feed.md) on. This database holds its streams.",
			codec: withWord(integer(1, databases-1, database), "a database from 1 to 15, or off", "off", 0, database),
		}, {
			Name: "feed.prefixes", Group: groupFeed, Runtime: true, Ring: true,
			Doc:   "The feed covers the keys that begin with one of these prefixes, such as `[\"session:\", \"order:\"]`. Not set: all keys.",
			codec: textCodec(KindList, expectPrefixes, func(c *Config) *string { return &c.FeedPrefixes }, parsePrefixes),
		}, {
			Name: "feed.events", Group: groupFeed, Runtime: true, Ring: true,
			Doc:   "The classes of events in the feed, with the letters of `notify-keyspace-events`.",
			codec: feedClasses(func(c *Config) *string { return &c.FeedEvents }),
		}, {
			Name: "feed.keep", Group: groupFeed, Runtime: true, Ring: true,
			Doc: "How long the feed keeps an entry, whether or not it was read.",
			codec: duration("a duration from 1s to 365d, such as 24h or 7d", span{lo: time.Second, hi: 365 * 24 * time.Hour},
				func(c *Config) *time.Duration { return &c.FeedKeep }),
		}, {
			Name: "feed.max-bytes", Group: groupFeed, Unit: "bytes", Runtime: true, Ring: true,
			Doc:   "Size limit of all the feed's streams together. The oldest entries are removed, whether or not they were read. `auto` is a tenth of the disk or of `maxmemory`, whichever is smaller, but at least 8 MB.",
			codec: size(64*kb, 64*tb, maxBytes).orWord("auto", Auto, maxBytes),
		}, {
			Name: "feed.expired-values", Group: groupFeed, Unit: "bytes", Runtime: true, Ring: true,
			Doc:   "An `expired` entry has the key's [last value](feed.md#the-last-value-of-an-expired-key) if that is a string or a hash of at most this size.",
			codec: size(1, mb, valueBytes).orWord(Off, 0, valueBytes),
		}, {
			Name: "feed.streams", Group: groupFeed, Runtime: true, Ring: true,
			Doc:   "Number of streams in the feed. Each has the events of an equal range of slots.",
			codec: integer(1, 256, func(c *Config) *int { return &c.FeedStreams }),
		}, {
			Name: "outbox.max-bytes", Group: groupFeed, Unit: "bytes", Runtime: true, Ring: true,
			Doc:   "Size limit of the undelivered records on a node, for the feed and for the continuous backup each. At the limit, the node refuses the writes that the feed covers, or the [restorable range](backup.md#restore-to-any-second) ends.",
			codec: size(64*kb, 64*tb, func(c *Config) *int64 { return &c.OutboxMaxBytes }),
		},
	}
}
