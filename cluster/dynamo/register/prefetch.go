package register

import "github.com/rondokv/rondo/internal/prefetch"

// PrefetchLevel prefetches the memory that is so many pointers below the acceptor's own pointers.
func (a *Acceptor) PrefetchLevel(level int) {
	switch level {
	case 0:
		prefetch.Front(a.entries)
		prefetch.Front(a.states)
		prefetch.Front(a.spare)
		prefetch.Front(a.open.entries)
	case 1:
		prefetch.Each(a.entries)
	case 2:
		for _, e := range prefetch.Few(a.open.entries) {
			prefetch.Of(e.Span)
			prefetch.Front(e.Keys)
			prefetch.Front(e.Rows)
		}
	}
}

// PrefetchLevel is Acceptor.PrefetchLevel for the proposer.
func (p *Proposer) PrefetchLevel(level int) {
	switch level {
	case 0:
		prefetch.Front(p.proposals)
		prefetch.Front(p.holds)
	case 1:
		prefetch.Each(p.proposals)
	}
}
