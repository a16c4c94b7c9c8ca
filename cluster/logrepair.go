package cluster

import (
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo/replog"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// This file has the parts of repair and healing that concern the logs.

const (
	// A page of a repair waits for the log in steps of pagePause, and for longestPageWait at most: the log may have no leader.
	pagePause, longestPageWait = 2 * time.Millisecond, 100 * time.Millisecond
)

// delaysPage takes a page of a repair if the log may be about to deliver its rows, and reports whether it did. The page of a hot key would
// otherwise overtake the latest entry, and make its partition incomplete in every round. A partition asks for only a few pages at once.
func (s *logSet) delaysPage(from object.NodeID, m wire.Message) bool {
	if _, isPage := m.(*wire.Fetched); !isPage {
		return false
	}
	port := s.port(int(m.Head().Partition))
	if port == nil || port.Latest() == 0 {
		return false
	}
	s.node.done.Go(func() {
		time.Sleep(pagePause) // the frame of an eager entry may come after the page
		latest := port.Latest()
		for waited := pagePause; !port.HasMerged(latest) && waited < longestPageWait; waited += pagePause {
			time.Sleep(pagePause)
		}
		s.node.inbox.deliver(&delivery{from: from, rest: []wire.Message{m}})
	})
	return true
}

// widen returns a span that has the rows of all logs, if a damaged span has any of them. A log can only be stored again as a whole.
func (s *logSet) widen(damaged object.Span) object.Span {
	if _, some := damaged.Clip(replog.Span()); !some || len(s.all) == 0 {
		return damaged
	}
	return object.JoinSpans([]object.Span{damaged, replog.Span()})[0]
}

// freeze returns the rows of the logs in a span from widen, made from memory. The logs store nothing until thaw is called.
func (s *logSet) freeze(span object.Span) (rows []object.Write, thaw func()) {
	var frozen []*logDriver
	if within(replog.Span(), span) {
		frozen = s.all
	}
	for _, d := range frozen {
		d.mu.Lock()
		rows = slices.Concat(rows, d.log.Rewrite())
	}
	return rows, func() {
		for _, d := range frozen {
			d.mu.Unlock()
			d.Wake()
		}
	}
}
