// Package feed is the reader of the outbox that appends keyspace events to ordinary streams. It is pure, so the simulator runs it.
//
// Each stream has an equal range of slots, so all events of a key are in one stream. An entry has these fields:
//
//	event NAME  db N  key KEY     stamp STAMP  prev ID
//	event flush db N  slots A-B   stamp STAMP  prev ID
//	event reset db N  key STREAM  stamp STAMP  prev ITS-OWN-ID
//
// An expired key's last value comes before prev: the field value for a string, and the fields field:NAME for a hash.
//
// See docs/feed.md and docs/design/feed.md.
package feed
