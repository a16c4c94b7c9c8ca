package cluster

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/replog"
	"github.com/rondokv/rondo/datatype/object"
)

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
