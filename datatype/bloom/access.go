package bloom

import (
	"bytes"
	"errors"
	"slices"
	"strconv"

	"github.com/rondokv/rondo/datatype/object"
)

// The limits of one operation.
const (
	MaxProbes = 1 << 24 // its items times the layers of the filter
	MaxBlocks = 1 << 20 // that it reads
)

// The errors of an Access.
var (
	// ErrLacking says that the view lacks rows. The caller loads the rows that Access.Extend returns, and evaluates again.
	ErrLacking = errors.New("bloom: the view lacks rows")
	// ErrTooManyItems says that the operation is over MaxProbes or MaxBlocks.
	ErrTooManyItems = errors.New("bloom: too many items")
	// ErrFull says that a filter which does not scale has reached its capacity.
	ErrFull = errors.New("bloom: the filter is full")
	// ErrLayers says that a filter is full and has MaxLayers.
	ErrLayers = errors.New("bloom: too many layers")
)

// Access is one operation on some items of the filter at key 0. The operation learns from the layers which blocks it needs, so it is
// evaluated more than once. Each evaluation calls Open, and then Contains or Add.
type Access struct {
	items []item
	highs []uint64 // the high halves of the items, sorted: the order of their blocks in every layer
	reads reads

	// Of one evaluation.
	key     *object.KeyState
	layers  []Layer
	changed []Row
	places  map[blockName]int // in changed
}

// NewAccess returns the access to some items. It does not keep them.
func NewAccess(items [][]byte) *Access {
	a := &Access{items: make([]item, len(items)), highs: make([]uint64, len(items))}
	for i, b := range items {
		a.items[i] = hashItem(b)
		a.highs[i] = a.items[i].Hi
	}
	slices.Sort(a.highs)
	a.reads.refs = []object.ElementRef{{Run: new(LayerRun())}}
	return a
}

// Reads returns the elements that the view must have.
func (a *Access) Reads() []object.ElementRef { return a.reads.refs }

// Extend adds the rows that have caused ErrLacking to Reads, and returns them.
func (a *Access) Extend() []object.ElementRef { return a.reads.extend() }

// Open begins an evaluation, and returns the layers as AppendLayers does. They are valid until the next call.
func (a *Access) Open(k *object.KeyState) []Layer {
	a.key, a.changed, a.places, a.reads.lacking = k, nil, nil, nil
	a.layers = AppendLayers(slices.Grow(a.layers[:0], k.Count(object.SubBloomLayer)), k)
	return a.layers
}

// Contains reports for each item whether the filter may have it.
func (a *Access) Contains() ([]bool, error) {
	if err := a.needAll(); err != nil {
		return nil, err
	}
	found := make([]bool, len(a.items))
	for i, it := range a.items {
		found[i] = a.layerWith(it) != nil
	}
	return found, nil
}

// Add adds the items, and reports for each whether it was new. A missing filter is created with the options o. With ErrFull and ErrLayers,
// the items before the refused item are added and reported. With other errors m is unchanged.
func (a *Access) Add(in *object.Input, m *object.Mutation, o Options) (added []bool, err error) {
	if len(a.layers) == 0 {
		a.appendLayer(newLayer(o, 0, in.Stamp.Node))
	}
	if err := a.needAll(); err != nil {
		return nil, err
	}
	added = make([]bool, 0, len(a.items))
	for _, it := range a.items {
		var isNew bool
		isNew, err = a.add(in, it)
		if err != nil {
			break
		}
		added = append(added, isNew)
	}
	switch {
	case errors.Is(err, ErrTooManyItems):
		return nil, err
	case len(a.reads.lacking) > 0: // the rows of new layers: a deleted filter may have left versions of them
		return nil, ErrLacking
	}
	a.write(in, m)
	return added, err
}

func (a *Access) add(in *object.Input, it item) (isNew bool, err error) {
	if l := a.layerWith(it); l != nil {
		if !in.SkipsRedundant() { // as SADD does: an earlier DEL that this node has not seen must not remove the item
			a.edit(l, it)
		}
		return false, nil
	}
	l, err := a.layerWithSpace(in.Stamp.Node)
	if err != nil {
		return false, err
	}
	it.addTo(a.edit(l, it), l.Hashes)
	l.added++
	return true, nil
}

// needAll asks for the blocks of the items in all layers.
func (a *Access) needAll() error {
	for i := range a.layers {
		if err := a.needBlocks(&a.layers[i]); err != nil {
			return err
		}
	}
	if len(a.reads.lacking) > 0 {
		return ErrLacking
	}
	return nil
}

func (a *Access) needBlocks(l *Layer) error {
	if int64(len(a.items))*int64(len(a.layers)) > MaxProbes {
		return ErrTooManyItems
	}
	var sub [blockSubLen]byte
	previous := l.Blocks
	for _, high := range a.highs {
		if index := blockAt(high, l.Blocks); index != previous {
			a.reads.need(l.appendBlockSub(sub[:0], index))
			previous = index
		}
		if len(a.reads.refs)+len(a.reads.lacking) > MaxBlocks {
			return ErrTooManyItems
		}
	}
	return nil
}

// layerWith returns a layer that has all bits of an item, or nil. The last layers hold the most items.
func (a *Access) layerWith(it item) *Layer {
	for i := len(a.layers) - 1; i >= 0; i-- {
		if l := &a.layers[i]; it.in(a.block(l, blockAt(it.Hi, l.Blocks)), l.Hashes) {
			return l
		}
	}
	return nil
}

// layerWithSpace returns the layer for a new item, and grows the filter if necessary. After a split, several layers may have space.
func (a *Access) layerWithSpace(creator object.NodeID) (*Layer, error) {
	last := &a.layers[len(a.layers)-1]
	for i := len(a.layers) - 1; i >= 0 && a.layers[i].ErrorRate == last.ErrorRate; i-- {
		if l := &a.layers[i]; l.Count+l.added < int64(l.Capacity) {
			return l, nil
		}
	}
	switch {
	case last.Expansion == 0:
		return nil, ErrFull
	case max(len(a.layers), int(last.Level)+1) >= MaxLayers:
		return nil, ErrLayers
	}
	o := last.Options
	o.Capacity = uint32(min(uint64(o.Capacity)*uint64(o.Expansion), MaxCapacity))
	l := a.appendLayer(newLayer(o, last.Level+1, creator))
	return l, a.needBlocks(l)
}

func (a *Access) appendLayer(l Layer) *Layer {
	l.touched = true
	a.reads.need(l.sub)
	a.layers = append(a.layers, l)
	return &a.layers[len(a.layers)-1]
}

// block returns a block with the changes of this evaluation; nil if it has no row.
func (a *Access) block(l *Layer, index uint32) []byte {
	if at, ok := a.places[blockName{l.id, index}]; ok {
		return a.changed[at].Value
	}
	var sub [blockSubLen]byte
	stored, _ := a.key.Element(l.appendBlockSub(sub[:0], index))
	return stored
}

// edit returns the copy of an item's block that is going to be written.
func (a *Access) edit(l *Layer, it item) []byte {
	name := blockName{l.id, blockAt(it.Hi, l.Blocks)}
	if at, ok := a.places[name]; ok {
		return a.changed[at].Value
	}
	row := Row{Sub: l.appendBlockSub(make([]byte, 0, blockSubLen), name.index), Value: make([]byte, BlockBytes)}
	copy(row.Value, a.block(l, name.index))
	if len(a.items) > 1 { // a single item does not come back to its block
		if a.places == nil {
			a.places = make(map[blockName]int)
		}
		a.places[name] = len(a.changed)
	}
	a.changed, l.touched = append(a.changed, row), true
	return row.Value
}

// write adds the changed rows to m. In a cluster a layer's count is incremented, so the items of both sides of a split count.
func (a *Access) write(in *object.Input, m *object.Mutation) {
	for i := range a.layers {
		switch l := &a.layers[i]; {
		case !l.touched:
		case in.Alone:
			m.SetElement(0, slices.Clone(l.sub), strconv.AppendInt(nil, l.Count+l.added, 10))
		default:
			m.AddToElement(0, slices.Clone(l.sub), l.added)
		}
	}
	for _, row := range a.changed {
		m.SetElement(0, row.Sub, row.Value)
	}
}

// reads is the read set of an operation on a filter. It only grows.
type reads struct {
	// refs are the named rows, sorted by sub, and then the run of the layers. The driver may hold the slice, so it is never changed in place.
	refs []object.ElementRef
	// lacking are the rows that this evaluation needs and refs lacks.
	lacking []object.ElementRef
	subs    []byte // the memory of the latest subs
}

// need notes that the evaluation reads or writes a row. It does not keep sub.
func (r *reads) need(sub []byte) {
	named := r.refs[:len(r.refs)-1]
	if _, ok := slices.BinarySearchFunc(named, 0, func(e object.ElementRef, _ int) int { return bytes.Compare(e.Sub, sub) }); ok {
		return
	}
	from := len(r.subs)
	r.subs = append(r.subs, sub...)
	r.lacking = append(r.lacking, object.ElementRef{Sub: slices.Clip(r.subs[from:])})
}

// extend moves the lacking rows into the read set, and returns them.
func (r *reads) extend() []object.ElementRef {
	more := r.lacking
	r.refs, r.lacking = slices.Concat(more, r.refs), nil
	slices.SortFunc(r.refs[:len(r.refs)-1], func(a, b object.ElementRef) int { return bytes.Compare(a.Sub, b.Sub) })
	return more
}
