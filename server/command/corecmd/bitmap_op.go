package corecmd

import (
	"crypto/subtle"
	"encoding/binary"
	"strings"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

const errBitOpNot resp.Error = "ERR BITOP NOT must be called with a single source key."

// bitOp is BITOP: https://redis.io/commands/bitop. Key 0 is the destination. Shorter sources count as padded with zeros.
// It computes the result page by page, so no paged source is assembled.
type bitOp struct {
	command.KeyList
	command.Tally
	// combine adds a source to the result, which starts as the first source. nil for NOT.
	combine func(result, source *bitPage)
	// finish, if set, adds the first source at the end. The result then starts as the second source.
	finish func(result, first *bitPage)
	once   bool // ONE: a bit that several sources have is cleared
}

func parseBitOp(args [][]byte, db uint8) (command.Op, resp.Value) {
	o, twoSources := new(bitOp), false
	switch {
	case command.IsWord(args[1], "and"):
		o.combine = (*bitPage).and
	case command.IsWord(args[1], "or"):
		o.combine = (*bitPage).or
	case command.IsWord(args[1], "xor"):
		o.combine = (*bitPage).xor
	case command.IsWord(args[1], "one"):
		o.combine, o.once = (*bitPage).or, true
	case command.IsWord(args[1], "diff"):
		o.combine, twoSources = (*bitPage).andNot, true
	case command.IsWord(args[1], "diff1"):
		o.combine, o.finish = (*bitPage).or, (*bitPage).andNot
	case command.IsWord(args[1], "andor"):
		o.combine, o.finish = (*bitPage).or, (*bitPage).and
	case !command.IsWord(args[1], "not"):
		return nil, resp.ErrSyntax.Value()
	case len(args) != 4:
		return nil, errBitOpNot.Value()
	}
	if (twoSources || o.finish != nil) && len(args) < 5 {
		return nil, resp.Error("ERR BITOP " + strings.ToUpper(string(args[1])) + " must be called with at least two source keys.").Value()
	}
	o.Fill(args[2:], 1, db)
	return o, resp.Value{}
}

// Eval implements Op.
func (o *bitOp) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	o.BeginLookups()
	sources, length, loaded := make([]bitSource, o.Named()-1), 0, true
	for i := range sources {
		k := &v.Keys[o.At(i+1)]
		o.AddLookup(k)
		n, ok, err := sources[i].open(k)
		if err != "" {
			return err.Value()
		}
		length, loaded = max(length, n), loaded && ok
	}
	switch {
	case !loaded, !m.Fits(length):
		return resp.Value{}
	case length > 0:
		m.Set(0, o.compute(sources, length), 0)
	case v.Keys[0].Exists():
		m.Delete(0)
	}
	return resp.Int(int64(length))
}

// bitPages is the memory in which BITOP computes one page of its result.
type bitPages struct {
	result bitPage
	padded bitPage // a short page of a source
	// For ONE: the bits that the result shares with the next source, and the bits that several sources have had so far.
	shared, repeated bitPage
}

func (o *bitOp) compute(sources []bitSource, length int) []byte {
	result, p := object.Room(length), new(bitPages)
	for index := 0; len(result) < length; index++ {
		o.computePage(p, sources, index)
		result = append(result, p.result[:min(pageSize, length-len(result))]...)
	}
	return result
}

// computePage sets p.result.
func (o *bitOp) computePage(p *bitPages, sources []bitSource, index int) {
	combined := sources
	if o.finish != nil {
		combined = sources[1:]
	}
	p.result = *combined[0].page(index, &p.padded)
	for i := 1; i < len(combined); i++ {
		source := combined[i].page(index, &p.padded)
		if o.once {
			p.shared = p.result
			p.shared.and(source)
			p.repeated.or(&p.shared)
		}
		o.combine(&p.result, source)
	}
	switch {
	case o.once:
		p.result.andNot(&p.repeated)
		p.repeated = bitPage{}
	case o.finish != nil:
		o.finish(&p.result, sources[0].page(index, &p.padded))
	case o.combine == nil:
		p.result.not()
	}
}

// bitSource is a source of BITOP: a plain string, or the pages in a view.
type bitSource struct {
	plain      []byte
	paged      *object.KeyState // nil for a plain string
	generation object.Generation
}

// open returns the length of the key's string. loaded is false if the evaluation has to run again: see object.LackingPages.
func (s *bitSource) open(k *object.KeyState) (length int, loaded bool, err resp.Error) {
	if object.Paged(k) {
		s.paged = k
		s.generation, length, loaded = object.AllPages(k)
		return length, loaded, ""
	}
	t, _, err := textOf(k)
	s.plain = t.Slice()
	return len(s.plain), k.UnloadedLen() == 0, err
}

// page returns a page that must not be changed. A short or absent page is copied into padded.
func (s *bitSource) page(index int, padded *bitPage) *bitPage {
	b := s.plain[min(index*pageSize, len(s.plain)):]
	if s.paged != nil {
		b = s.generation.Page(s.paged, index)
	}
	if len(b) >= pageSize {
		return (*bitPage)(b)
	}
	clear(padded[copy(padded[:], b):])
	return padded
}

// bitPage is a whole page. Its methods change it in words of 8 bytes.
type bitPage [pageSize]byte

func (p *bitPage) word(at int) uint64       { return binary.LittleEndian.Uint64(p[at : at+8]) }
func (p *bitPage) setWord(at int, w uint64) { binary.LittleEndian.PutUint64(p[at:at+8], w) }

func (p *bitPage) and(q *bitPage) {
	for at := 0; at <= pageSize-8; at += 8 {
		p.setWord(at, p.word(at)&q.word(at))
	}
}

func (p *bitPage) andNot(q *bitPage) {
	for at := 0; at <= pageSize-8; at += 8 {
		p.setWord(at, p.word(at)&^q.word(at))
	}
}

func (p *bitPage) or(q *bitPage) {
	for at := 0; at <= pageSize-8; at += 8 {
		p.setWord(at, p.word(at)|q.word(at))
	}
}

func (p *bitPage) xor(q *bitPage) { subtle.XORBytes(p[:], p[:], q[:]) }

func (p *bitPage) not() {
	for at := 0; at <= pageSize-8; at += 8 {
		p.setWord(at, ^p.word(at))
	}
}
