package compare

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/rondokv/rondo/migrate/fetch"
	"github.com/rondokv/rondo/resp/rdb"
)

// hasCounters reports whether the payload of a stream has entries-added and max-deleted-entry-id, which came with Redis 7.0.
func hasCounters(payload []byte) bool {
	const redis5Stream = 15
	return payload[0] != redis5Stream
}

func (r rules) streams(a, b *rdb.Stream, counters bool) string {
	found := cmp.Or(diffEntries(a.Entries, b.Entries), diffHeads(a, b, counters), r.groups(a.Groups, b.Groups, a.EntriesAdded, counters))
	for i := 0; found == "" && i < len(a.Groups); i++ {
		x, y := &a.Groups[i], &b.Groups[i]
		found = inGroup(x.Name, cmp.Or(r.pending(deliveries(x), deliveries(y)), r.consumers(x.Consumers, y.Consumers)))
	}
	return found
}

func inGroup(name []byte, found string) string {
	if found == "" {
		return ""
	}
	return "group " + short(name) + ": " + found
}

func diffEntries(a, b []rdb.Entry) string {
	for x, y := range zip(a, b, func(x, y rdb.Entry) int { return x.ID.Compare(y.ID) }) {
		if x == nil || y == nil {
			return only("entry "+fetch.IDText(either(x, y).ID), x != nil)
		}
		if !slices.EqualFunc(x.Fields, y.Fields, bytes.Equal) {
			return contrast("entry "+fetch.IDText(x.ID), short(bytes.Join(x.Fields, []byte(" "))), short(bytes.Join(y.Fields, []byte(" "))))
		}
	}
	return ""
}

func diffHeads(a, b *rdb.Stream, counters bool) string {
	switch {
	case a.LastID != b.LastID:
		return contrast("last-generated-id", fetch.IDText(a.LastID), fetch.IDText(b.LastID))
	case counters && a.MaxDeletedID != b.MaxDeletedID:
		return contrast("max-deleted-entry-id", fetch.IDText(a.MaxDeletedID), fetch.IDText(b.MaxDeletedID))
	case counters && a.EntriesAdded != b.EntriesAdded:
		return contrast("entries-added", a.EntriesAdded, b.EntriesAdded)
	}
	return ""
}

// groups compares groups without their consumers and pending entries.
func (r rules) groups(a, b []rdb.Group, added uint64, counters bool) string {
	for x, y := range zip(a, b, func(x, y rdb.Group) int { return bytes.Compare(x.Name, y.Name) }) {
		switch {
		case x == nil || y == nil:
			return only("group "+short(either(x, y).Name), x != nil)
		case x.LastID != y.LastID:
			return inGroup(x.Name, contrast("last-delivered-id", fetch.IDText(x.LastID), fetch.IDText(y.LastID)))
		case r.strict && counters && rdb.PossibleRead(x.EntriesRead, added) != rdb.PossibleRead(y.EntriesRead, added):
			return inGroup(x.Name, contrast("entries-read", x.EntriesRead, y.EntriesRead))
		}
	}
	return ""
}

// consumers compares the names of consumers. REQUIRES: the pending entries are equal, so a consumer that one side lacks has none.
func (r rules) consumers(a, b []rdb.Consumer) string {
	for x, y := range zip(a, b, func(x, y rdb.Consumer) int { return bytes.Compare(x.Name, y.Name) }) {
		if string(either(x, y).Name) == rdb.ReleasedConsumer { // it stands for no consumer
			continue
		}
		if x == nil || y == nil && r.strict {
			return only("consumer "+short(either(x, y).Name), x != nil)
		}
	}
	return ""
}

// delivery is a pending entry.
type delivery struct {
	id       rdb.ID
	consumer string
	count    uint64
	last     fetch.Moment
}

func deliveries(g *rdb.Group) []delivery {
	all := make([]delivery, len(g.Pending))
	for i, p := range g.Pending {
		all[i] = delivery{p.ID, string(g.Consumers[p.Consumer].Name), p.Deliveries, fetch.Moment{At: p.DeliveredAt}}
	}
	return all
}

func (r rules) pending(a, b []delivery) string {
	for x, y := range zip(a, b, func(x, y delivery) int { return x.id.Compare(y.id) }) {
		subject := func() string { return "pending entry " + fetch.IDText(either(x, y).id) }
		switch {
		case x == nil || y == nil:
			return only(subject(), x != nil)
		case x.consumer != y.consumer:
			return contrast("the consumer of "+subject(), short(x.consumer), short(y.consumer))
		case x.count > y.count && !r.strict:
		case x.count != y.count:
			return contrast("the delivery count of "+subject(), x.count, y.count)
		// XCLAIM, which replicates a delivery, replaces a time in the future of the server's clock.
		case !x.last.Near(fetch.Moment{At: y.last.At, Slack: y.last.Slack + r.skewMs}):
			return "the delivery time of " + subject() + " differs"
		}
	}
	return ""
}
