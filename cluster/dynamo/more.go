package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/engine/object"
)

// A replica cannot tell a page that it has missed from a page of zeros. So a paged string is read and written at a strict majority, and the
// replicas compare all its pages. Otherwise a page could spread without the pages that its writer saw:
//
//	a    converts a string, and stops before it has sent the pages
//	a    changes one page at QUORUM, and sends that page with the clear of the conversion
//	b c  are a quorum, have lost the plain value, and show zeros around the page
//
// See "Replicas" in docs/design/strings.md.

// isStrictMajority reports whether every two sets of replicas that meet a level overlap.
func isStrictMajority(c quorum.Choice, replicas int) bool {
	return !c.Sloppy && c.Level.Majority(replicas)
}

// mayPage returns object.Input.MayPage for a request. A write below a majority converts no string, so its key stays usable at that level.
func (r *Request) mayPage(en *env) func() bool {
	if en.single || isStrictMajority(r.WriteLevel, en.place.most) {
		return en.opts.MayPage
	}
	return func() bool { return false }
}

// raiseForPages raises the levels and widens the read set of a request whose view has a paged string. It reports whether it has changed
// either: the request then has to begin again.
func (r *Request) raiseForPages(replicas int) (raised bool) {
	raise := func(c *quorum.Choice) {
		if isStrictMajority(*c, replicas) {
			return
		}
		if raised, c.Sloppy = true, false; !c.Level.Majority(replicas) {
			c.Level = quorum.Quorum
		}
	}
	for i := range r.exec.View.Keys {
		k := &r.exec.View.Keys[i]
		if !object.Paged(k) {
			continue
		}
		if raise(&r.ReadLevel); r.Write {
			raise(&r.WriteLevel)
		}
		if k.Scope != object.ScopeCount {
			raised, r.pages = true, append(r.pages, object.ElementRef{Key: i, Count: true})
		}
	}
	return raised
}

// wantsMore returns errReadMore if the last Step has to run again on more.
func (r *Request) wantsMore() error {
	if !r.exec.mutation.WantsMore() {
		return nil
	}
	r.pages = append(r.pages, r.exec.lacking...)
	return errReadMore
}

// reads returns the read set of the operation, with what it needs of paged strings: see object.LackingPages and raiseForPages.
// A LINEAR write also has the replicas compare the count of each key.
func (r *Request) reads() object.ReadSet {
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
