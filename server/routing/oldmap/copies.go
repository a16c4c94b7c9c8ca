package oldmap

import (
	"encoding/binary"
	"iter"
	"maps"
	"math"
	"slices"

	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/internal/codec"
)

// The first bytes of the messages between ledgers.
const (
	kindRecords = 2
	kindRequest = 3
)

func isKind(message []byte, kind byte) bool { return len(message) > 0 && message[0] == kind }

// RequestCopy returns the message that a ledger answers with the maps of all addresses, for Merge.
func RequestCopy() []byte { return []byte{kindRequest} }

func (l *Ledger) copy() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.encodeLocked(maps.Keys(l.hosts))
}

// HasNews reports whether TakeNews would return a message.
func (l *Ledger) HasNews() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.news) > 0
}

// TakeNews returns the message with the addresses that have fetched a different map since the last call; nil if there are none.
func (l *Ledger) TakeNews() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.news) == 0 {
		return nil
	}
	defer clear(l.news)
	return l.encodeLocked(maps.Keys(l.news))
}

func (l *Ledger) encodeLocked(addresses iter.Seq[string]) []byte {
	all := records{}
	for address := range addresses {
		client := l.hosts[address]
		for local, common := range client.common {
			if local != client.latest.local || !slices.Equal(common, client.latest.primaries) {
				all.add(address, handout{primaries: common, local: local})
			}
		}
		if client.latest.primaries != nil {
			all.add(address, client.latest)
		}
	}
	return all.encode()
}

// records groups addresses by their encoded maps, because a map can be a hundred times as long as an address.
type records map[string][]byte

func (all records) add(address string, h handout) {
	name := string(appendNodes(Question{Local: h.local}.Encode(), h.primaries))
	entries := append(binary.AppendUvarint(all[name], uint64(len(address))), address...)
	all[name] = binary.BigEndian.AppendUint64(entries, uint64(h.at))
}

func (all records) encode() []byte {
	message := []byte{kindRecords}
	for name, entries := range all {
		message = append(binary.AppendUvarint(append(message, name...), uint64(len(entries))), entries...)
	}
	return message
}

// Merge adds the records of another ledger. It ignores any other message.
func (l *Ledger) Merge(message []byte) {
	if !isKind(message, kindRecords) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for in := codec.NewReader(message[1:], ask.ErrMalformed); in.Err() == nil && in.Len() > 0; {
		next := handout{local: in.Uint8() == 1, primaries: readNodes(&in)}
		for entries := codec.NewReader(in.Take(in.Count(1, math.MaxInt32)), ask.ErrMalformed); entries.Len() > 0; {
			address := string(entries.Take(entries.Count(1, math.MaxUint8)))
			next.at = int64(entries.Uint64())
			if entries.Err() != nil {
				return
			}
			client := l.hostLocked(address)
			client.receive(next)
			if next.at > client.latest.at {
				client.latest = next
			}
		}
	}
}
