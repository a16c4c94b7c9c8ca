package pubsub

import "sync"

// eventSetting is this node's value of notify-keyspace-events. It travels in the list of interests, as a name of the topic eventLetters.
type eventSetting struct {
	mu        sync.Mutex // taken before the exchange's lock
	announced string
}

// AnnounceEvents sends this node's value of notify-keyspace-events to the other nodes.
func (x *Exchange) AnnounceEvents(letters string) {
	e := &x.events
	e.mu.Lock()
	defer e.mu.Unlock()
	if letters == e.announced {
		return
	}
	changes := []Interest{{Topic: eventLetters, Name: e.announced}}
	if letters != "" {
		changes = append(changes, Interest{Topic: eventLetters, Name: letters, Clients: 1})
	}
	e.announced = letters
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
	if x.eventWatcher == nil {
		return
	}
	all := ""
	x.eachLocked(eventLetters, func(letters string) { all += letters })
	x.eventWatcher(all)
}
