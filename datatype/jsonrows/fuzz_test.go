package jsonrows

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/datatype/jsonvalue"
	"github.com/rondokv/rondo/test/testseed"
)

// choices turns the input of a fuzz test into paths and values.
type choices []byte

func (c *choices) below(n int) int {
	if len(*c) == 0 {
		return 0
	}
	b := (*c)[0]
	*c = (*c)[1:]
	return int(b) % n
}

func (c *choices) name() string {
	plain := strings.Repeat("n", maxPlainName)
	return []string{"b", "a", "", "a\x01b", "\"é", plain, plain + "1", plain + "2"}[c.below(8)]
}

func (c *choices) value(levels int) jsonvalue.Value {
	switch kind := c.below(8); {
	case kind == 0 || levels == 0:
		return jsonvalue.NewInt(int64(c.below(256)))
	case kind == 1:
		return jsonvalue.NewFloat(float64(c.below(8)) / 2)
	case kind == 2:
		return jsonvalue.Value{Kind: jsonvalue.Array, Items: []jsonvalue.Value{c.value(levels - 1), jsonvalue.NewString(c.name())}}
	}
	v := jsonvalue.Value{Kind: jsonvalue.Object}
	index := jsonvalue.IndexOf(&v)
	for range c.below(5) {
		*index.Ensure(c.name()) = c.value(levels - 1)
	}
	return v
}

// write returns a write at or under a path. It mostly follows the members of root.
func (c *choices) write(root *jsonvalue.Value, base []string) write {
	w := write{names: slices.Clone(base)}
	for range (c.below(13) + 3) / 4 {
		name := c.name()
		if v := valueAt(root, w.names); v != nil && len(v.Members) > 0 && c.below(3) > 0 {
			name = v.Members[c.below(len(v.Members))].Name
		}
		w.names = append(w.names, name)
	}
	if len(w.names) == len(base) || c.below(4) > 0 {
		w.value = new(c.value(2))
	}
	return w
}

// FuzzJSONLayouts compares rows with a plain value in memory.
func FuzzJSONLayouts(f *testing.F) {
	seeds := testseed.Size(400, 12)
	for seed := range seeds {
		input := make([]byte, 600+seed%4)
		_, _ = rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8)}).Read(input) // it never fails
		f.Add(input)
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		input = input[:min(len(input), 2000)]
		sizes := [][]int{{0}, {0, 8, 32, 128}, {32}, {partBytes}}[len(input)%4]
		checkOneReplica(t, input, sizes)
		checkSplit(t, input, sizes)
		checkArraySplit(t, input[:len(input)/3])
		// Foreign bytes may be refused, but must not panic.
		cut := min(len(input), len(input)%24)
		_, _ = AppendText(nil, []Row{{append(rootSub(), input[:cut]...), input[cut:]}})
		for _, body := range []byte{bodyObject, bodyArray, '{'} {
			_, _ = AppendText(nil, []Row{{rootSub(), append([]byte{0, 0, 0, body}, input...)}, {rootPlace().basePart(0), input}})
		}
	})
}

// checkOneReplica runs commands of up to three writes, with any selection that has their paths. Half of the inputs work around maxNames.
func checkOneReplica(t *testing.T, c choices, sizes []int) {
	r, base := newReplica(t), slices.Repeat([]string{"a"}, c.below(2)*(maxNames-2))
	r.alone = slices.Max(sizes) == 0 // then no deletion leaves a marker
	r.do("$=" + strings.Repeat(`{"a":`, len(base)) + "{}" + strings.Repeat("}", len(base)))
	twin := r.get(nil, Deep)
	for len(c) > 0 {
		var s Selection
		r.partBytes, r.detachFrom = sizes[len(c)%len(sizes)], len(c)%3
		writes := make([]write, 1+c.below(3))
		for i := range writes {
			w := c.write(twin, base)
			if c.below(2) == 0 {
				s.Select(w.names, Replace)
			} else {
				s.Select(w.names[:max(len(w.names)-1-c.below(2), 0)], Deep)
			}
			if w.value == nil && len(writes) > 1 { // no command deletes a member and adds it again
				w.value = new(jsonvalue.Value)
			}
			writes[i] = w
			twin, _ = w.applyTo(twin)
		}
		r.must(r.write(&s, writes...))
		if c.below(8) == 0 {
			r.restamp()
		}
		r.expect(twin.String())
		if fresh, _ := Split(twin, Layout{}); slices.Max(sizes) == 0 && len(fresh) != len(Rows(&r.key)) {
			t.Fatalf("%v has %d rows, want %d", twin, len(Rows(&r.key)), len(fresh))
		}
		names := c.write(twin, base).names
		if got, want := textOf(r.get(names, Deep)), textOf(valueAt(twin, names)); got != want {
			t.Fatalf("%q is %s, want %s", names, got, want)
		}
		checkOutline(r, names, valueAt(twin, names))
	}
}

func checkOutline(r *replica, names []string, want *jsonvalue.Value) {
	if want == nil {
		return
	}
	sameName := func(a, b jsonvalue.Member) bool { return a.Name == b.Name }
	if n, got := r.get(names, Count).Size(), r.get(names, Names); n != want.Len() || !slices.EqualFunc(got.Members, want.Members, sameName) {
		r.t.Fatalf("%v has the length %d and the names %v", want, n, got)
	}
}

// checkSplit writes on three replicas that seldom merge. The result must be that of the successful writes in the order of their stamps.
func checkSplit(t *testing.T, c choices, sizes []int) {
	first := newReplica(t)
	first.partBytes = slices.Max(sizes)
	first.do(`$={"a":{"a":{},"b":1},"b":{}}`)
	replicas, twin := []*replica{first, first.fork(), first.fork()}, first.get(nil, Deep)
	for len(c) > 0 {
		r := replicas[c.below(3)]
		if c.below(5) == 0 {
			r.merge(replicas[c.below(3)].fork())
		}
		w := c.write(r.get(nil, Deep), nil)
		r.partBytes, r.detachFrom = sizes[len(c)%len(sizes)], len(c)%3
		r.must(r.write(selecting(w.names, Replace), w))
		if r.last.written > 0 {
			twin, _ = w.applyTo(twin)
		}
		forward, backward := newReplica(t), newReplica(t)
		for i := range replicas {
			forward.merge(replicas[i])
			backward.merge(replicas[2-i])
		}
		merged := forward.get(nil, Deep)
		if !merged.Equal(twin) {
			t.Fatalf("merged %v, want %v", merged, twin)
		}
		checkOutline(forward, nil, merged)
		if got, want := textOf(forward.get(w.names, Deep)), textOf(valueAt(merged, w.names)); got != want {
			t.Fatalf("%q is %s, want %s", w.names, got, want)
		}
		backward.clock = first.clock
		backward.restamp()
		backward.expect(merged.String())
	}
}
