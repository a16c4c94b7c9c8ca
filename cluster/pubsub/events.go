package pubsub

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/rondokv/rondo/cluster/wire"
)

// eventSetting is this node's value of notify-keyspace-events. It travels in the list of interests, as a name of the topic eventLetters.
type eventSetting struct {
	mu             sync.Mutex // taken before the exchange's lock
	own, announced string
}

// AnnounceEvents sends this node's value of notify-keyspace-events to the other nodes, as soon as all have wire.FeatureLevel6.
func (x *Exchange) AnnounceEvents(letters string) {
	x.events.mu.Lock()
	x.events.own = letters
	x.events.mu.Unlock()
	x.announceEvents()
}

func (x *Exchange) announceEvents() {
	e := &x.events
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.own == e.announced || !x.o.AllHave(wire.FeatureLevel6) {
		return
	}
	changes := []Interest{{Topic: eventLetters, Name: e.announced}}
	if e.own != "" {
		changes = append(changes, Interest{Topic: eventLetters, Name: e.own, Clients: 1})
	}
	e.announced = e.own
	x.Tell(changes)
}

// WatchEvents passes the letters that the other nodes have announced to fn, now and whenever they may have changed. fn must neither block
// nor call the exchange.
func (x *Exchange) WatchEvents(fn func(letters string)) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.eventWatcher = fn
	x.showEventsLocked()
}

func (x *Exchange) showEventsLocked() {
	if x.eventWatcher != nil {
		x.eventWatcher(strings.Join(slices.Collect(maps.Keys(x.names[eventLetters])), ""))
	}
}
