package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/engine/object"
)

// wantsMore returns errReadMore if the last Step has to run again on more.
func (r *Request) wantsMore() error {
	if !r.exec.mutation.WantsMore() {
		return nil
	}
	r.pages = append(r.pages, r.exec.lacking...)
	return errReadMore
}

// reads returns the read set of the operation, with the pages of the strings that it has tried to read: see object.LackingPages.
func (r *Request) reads() object.ReadSet {
	reads := r.Op.Reads()
	if r.pages != nil {
		reads.Elements = slices.Concat(r.pages, reads.Elements)
	}
	return reads
}
