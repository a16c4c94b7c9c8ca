package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/route"
)

// A replica cannot tell a page that it has missed from a page of zeros. So a paged string is read and written at a strict majority, and the
// replicas compare all its pages. Otherwise a page could spread without the pages that its writer saw:
//
//	a    converts a string, and stops before it has sent the pages
//	a    changes one page at QUORUM, and sends that page with the clear of the conversion
//	b c  are a quorum, have lost the plain value, and show zeros around the page
//
// Without a live majority, a read keeps its level if it cannot show such zeros: see checkPages.
//
// See "Replicas" in docs/design/rows.md.

// isStrictMajority reports whether every two sets of replicas that meet a level overlap.
func isStrictMajority(c quorum.Choice, replicas int) bool {
	return !c.Sloppy && c.Level.Majority(replicas)
}

// mayPage returns object.Input.MayPage for a request. A write below a majority converts no string, so its key stays usable at that level.
func (r *call) mayPage(en *env) func() bool {
	if en.single || isStrictMajority(r.WriteLevel, en.place.most()) {
		return en.opts.MayPage
	}
	return func() bool { return false }
}

// raiseForPages raises the levels and widens the read set of a request whose view has a paged string. It reports whether it has changed
// either: the request then has to begin again.
func (r *call) raiseForPages(en *env) (raised bool) {
	for i := range r.exec.View.Keys {
		k := &r.exec.View.Keys[i]
		if !object.Paged(k) {
			continue
		}
		if r.Write || !en.place.leads() || majorityAlive(en) {
			raised = r.raiseLevels(en.place.most()) || raised
		}
		if k.Scope != object.ScopeCount {
			raised, r.pages = true, append(r.pages, object.ElementRef{Key: i, Count: true})
		}
	}
	return raised
}

// raiseLevels makes the levels of a request strict majorities, and reports whether it has changed any.
func (r *call) raiseLevels(replicas int) (raised bool) {
	raise := func(c *quorum.Choice) {
		if isStrictMajority(*c, replicas) {
			return
		}
		if raised, c.Sloppy = true, false; !c.Level.Majority(replicas) {
			c.Level = quorum.Quorum
		}
	}
	raise(&r.ReadLevel)
	if r.Write {
		raise(&r.WriteLevel)
	}
	if raised {
		r.Route = route.Route{} // it was chosen for the old level
		r.reroute(route.LevelRaised)
	}
	return raised
}

// majorityAlive reports whether enough replicas are thought to be reachable for a read at QUORUM.
func majorityAlive(en *env) bool {
	var t quorum.Tally
	if err := t.Start(quorum.Requirement{Choice: quorum.Choice{Level: quorum.Quorum}, Nodes: en.place.looks}); err != nil {
		return false
	}
	for i, id := range en.place.ids {
		if i != en.place.self && !en.host.Alive(id) {
			t.Fail(i)
		}
	}
	return t.Check() == nil
}

// checkPages judges an evaluated read that has seen pages below a majority. Its reply may be stale, but must not show zeros that the string
// never had. It returns errReadMore if the read has to run again, on all pages or at QUORUM.
func (r *call) checkPages(en *env, reads *object.ReadSet) error {
	if en.single || len(reads.Elements) == 0 || isStrictMajority(r.ReadLevel, en.place.most()) {
		return nil
	}
	for i := range r.exec.View.Keys {
		k := &r.exec.View.Keys[i]
		if !object.Paged(k) || k.Long || !slices.ContainsFunc(reads.Elements, func(e object.ElementRef) bool { return e.Key == i && !e.Count }) {
			continue
		}
		switch bits := r.exec.mutation.ReadsBits(); {
		case !bits && !k.AllElements:
			r.pages = append(r.pages, object.ElementRef{Key: i})
			return errReadMore
		case !object.HasConversion(k), !bits && !object.Gapless(k):
			r.raiseLevels(en.place.most())
			return errReadMore
		}
	}
	return nil
}

// wantsMore returns errReadMore if the last Step has to run again on more, and object.ErrMemory if it was refused.
func (r *call) wantsMore() error {
	if err := r.exec.budget.Err(); err != nil {
		return err
	}
	if !r.exec.mutation.WantsMore() {
		return nil
	}
	r.pages = append(r.pages, r.exec.lacking...)
	return errReadMore
}

// reads returns the read set of the operation, with what it needs of paged strings: see object.LackingPages and raiseForPages.
// A LINEAR write also has the replicas compare the count of each key.
func (r *call) reads() object.ReadSet {
	reads := r.Op.Reads()
	if r.pages != nil {
		reads.Elements = slices.Concat(r.pages, reads.Elements)
	}
	if r.Write && r.linear() && !reads.Blind {
		// RPUSH and LTRIM use a count without asking for it. This node's own count may lack the writes of another primary.
		reads.Elements = slices.Grow(slices.Clip(reads.Elements), len(reads.Keys)) // a copy: the elements belong to the operation
		for key := range reads.Keys {
			reads.Elements = append(reads.Elements, object.ElementRef{Key: key, Count: true})
		}
	}
	return reads
}
