package export

import (
	"bytes"
	"errors"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp/rdb"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
)

const (
	// firstElements is how many elements are read before their size is known.
	firstElements = 64
	// A page has at most pageElements elements, and about pageBytes.
	pageElements = 1000
	pageBytes    = 1 << 20
	// atOnceBytes is the size up to which corecmd.ExportsAtOnce is followed.
	atOnceBytes = 32 << 20
	// A key that is replaced while it is read is read again, up to mostTries times in all. The second to fourth try each have pages of
	// pageGrowth times the size: a collection that is replaced so often is written by single commands, which cost as much as one large page.
	mostTries, growingTries, pageGrowth = 20, 3, 8
)

var (
	errReplaced = errors.New("it was replaced each time that it was read")
	errReply    = errors.New("a node has sent a reply that this version cannot read")
)

// key is the export of one key.
type key struct {
	*export
	ref object.KeyRef
}

// allRuns returns a run of the first elements for each type byte of a type.
func allRuns(t object.Type, most int) (runs []object.Run) {
	for kind, end := command.Kinds(t); kind < end; kind++ {
		runs = append(runs, object.Run{From: []byte{kind}, To: []byte{kind + 1}, Most: most})
	}
	return runs
}

func pageOf(r *Read) (command.Page, error) {
	if r.Err != nil {
		return command.Page{}, r.Err
	}
	p, ok := r.Op.Page(r.Reply)
	if !ok {
		return p, FinalError{errReply}
	}
	return p, nil
}

func complete(p *command.Page) bool {
	return !slices.ContainsFunc(p.Runs, func(r command.PageRun) bool { return r.Next != nil })
}

// write writes the key, unless it is deleted. first has read it as a key of the listed type.
func (k key) write(listed object.Type, first *Read) error {
	head, err := pageOf(first)
	known := err == nil && head.Type == listed
	if known && complete(&head) {
		return k.writeWhole(&head)
	}
	scale := 1
	for try := range mostTries {
		if try > 0 || !known { // only a read without runs lets the replicas compare the type
			if head, err = k.read(); err != nil {
				return err
			}
		}
		if head.Type.Kind() == 0 {
			return k.writeWhole(&head)
		}
		if err = k.writeLarge(&head, scale); !errors.Is(err, errReplaced) && !errors.Is(err, command.ErrPartial) {
			return err
		}
		if try < growingTries {
			scale *= pageGrowth
		}
	}
	return err
}

// read runs one operation until it succeeds.
func (k key) read(runs ...object.Run) (p command.Page, err error) {
	err = k.retry(func() (err error) {
		one := []Read{{Op: command.NewExport(k.ref, runs)}}
		k.source.Read(one)
		if p, err = pageOf(&one[0]); err != nil && len(runs) == 1 && runs[0].Most > firstElements {
			runs = []object.Run{runs[0]} // the elements may be larger than their average
			runs[0].Most /= 2
		}
		return err
	})
	return p, err
}

// fitting returns how many elements make a page, if count elements have size bytes.
func fitting(count, size int64) int {
	return int(max(min(pageElements, pageBytes*max(count, 1)/max(size, 1)), 1))
}

// writeLarge writes a collection of which only the type and size are known.
func (k key) writeLarge(head *command.Page, scale int) error {
	most := scale * fitting(head.Count, head.Size)
	whole := int64(most)
	if corecmd.ExportsAtOnce(head.Type) && head.Size <= atOnceBytes {
		whole += 2 * head.Count // it may have grown
	}
	if head.Count <= whole {
		p, err := k.read(allRuns(head.Type, int(whole)+1)...) // a full run is not known to be complete
		switch {
		case err != nil:
			return err
		case p.Type != head.Type:
			return errReplaced
		case complete(&p):
			return k.writeWhole(&p)
		}
	}
	k.spool.reset()
	runs := allRuns(head.Type, most)
	parts := make([]command.Section, len(runs))
	for i, run := range slices.Backward(runs) { // the order that corecmd.WriteCollection expects
		from := k.spool.size()
		if err := k.gather(head, run, scale); err != nil {
			return err
		}
		parts[i] = command.Section{Spool: &k.spool, From: from, To: k.spool.size()}
	}
	return k.encode(head, parts)
}

// gather adds the elements of a run to the spool, and gives head the latest expiry.
func (k key) gather(head *command.Page, run object.Run, scale int) error {
	next := func(r object.Run) (command.PageRun, error) {
		p, err := k.read(r)
		switch {
		case err != nil:
			return command.PageRun{}, err
		case p.Type != head.Type || p.Born > head.Latest:
			return command.PageRun{}, errReplaced
		}
		head.ExpireAt = p.ExpireAt
		return p.Runs[0], nil
	}
	// The reading stops at what is the last element now, or it could follow a writer for ever.
	end, err := next(object.Run{From: run.From, To: run.To, Most: 1, Last: true})
	if last, n := command.CutRow(end.Rows); n > 0 {
		run.To = append(bytes.Clone(last.Sub), 0)
	} else {
		run.To = end.Next
	}
	for err == nil && run.From != nil && bytes.Compare(run.From, run.To) < 0 {
		var page command.PageRun
		if page, err = next(run); err == nil {
			run.From, run.Most = page.Next, min(2*run.Most, scale*fitting(int64(run.Most), int64(len(page.Rows))))
			err = k.spool.add(page.Rows)
		}
	}
	return err
}

// writeWhole writes a key of which one page has everything.
func (k key) writeWhole(p *command.Page) error {
	switch p.Type {
	case object.TypeNone:
		return nil
	case object.TypeString:
		if p.Lacking > 0 {
			if err := k.out.file.DropSiblings(k.fileKey(p), p.Lacking); err != nil {
				return err
			}
		}
		return k.out.file.String(k.fileKey(p), p.String)
	}
	k.spool.reset()
	parts := make([]command.Section, len(p.Runs))
	for i, run := range p.Runs {
		from := k.spool.size()
		if err := k.spool.add(run.Rows); err != nil {
			return err
		}
		parts[i] = command.Section{Spool: &k.spool, From: from, To: k.spool.size()}
	}
	return k.encode(p, parts)
}

func (k key) fileKey(p *command.Page) rdb.Key {
	return rdb.Key{DB: int(k.ref.DB), Name: k.ref.Name, ExpireAt: p.ExpireAt}
}

// encode writes a collection from the spool. If the spool fails, the key is written in part, and the file must not be completed.
func (k key) encode(p *command.Page, parts []command.Section) error {
	err := corecmd.WriteCollection(k.out.file, k.fileKey(p), p.Type, parts)
	if k.spool.err != nil {
		return k.spool.err
	}
	return err
}
