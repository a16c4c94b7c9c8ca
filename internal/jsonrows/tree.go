package jsonrows

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"sort"

	"github.com/rondokv/rondo/internal/jsonvalue"
)

// AppendText appends the compact text of a document, given all its live rows in the order of their subs. The error is ErrMalformed.
func AppendText(dst []byte, rows []Row) ([]byte, error) {
	t, err := newTree(rows)
	if err != nil {
		return dst, err
	}
	size := 0
	for i := range t {
		size += len(t[i].name) + len(t[i].text) + len(`"":{},`)
	}
	return t.appendText(slices.Grow(dst, size), 0), nil
}

// tree is rows of a document in the order of their subs, so each row is followed by its subtree. The first node is the root.
type tree []node

type node struct {
	member
	end     int // the index after the node's subtree
	visible bool
}

func newTree(rows []Row) (tree, error) {
	t := make(tree, 0, len(rows)+1)
	if len(rows) == 0 || len(rows[0].Sub) > 1 { // a clear has deleted the root, but not a newer member
		t = append(t, node{member: member{Row: Row{Sub: rootSub()}}})
	}
	for _, row := range rows {
		t = t[:len(t)+1]
		if err := t[len(t)-1].decode(row); err != nil {
			return nil, err
		}
	}
	t[0].visible = true
	t.link(0)
	return t, nil
}

// link finds the end of node i's subtree, and the visible nodes in it.
func (t tree) link(i int) {
	parent, j := &t[i], i+1
	for ; j < len(t) && bytes.HasPrefix(t[j].Sub, parent.Sub); j = t[j].end {
		child := &t[j]
		child.visible = parent.visible && parent.isObject() && child.parentLen == len(parent.Sub) && child.written >= parent.written
		t.link(j)
	}
	parent.end = j
}

// find returns the index of a sub, or of the next greater sub.
func (t tree) find(sub []byte) (i int, found bool) {
	return sort.Find(len(t), func(i int) int { return bytes.Compare(sub, t[i].Sub) })
}

// compare orders two members of one object. Writers on different nodes can choose the same position.
func (t tree) compare(i, j int) int { return cmp.Or(t[i].compare(t[j].position), i-j) }

// fewMembers is how many members of an object are sorted without an allocation.
const fewMembers = 32

// members returns the visible members of node i in order. It uses the capacity of buf.
func (t tree) members(buf []int, i int) []int {
	for j := i + 1; j < t[i].end; j = t[j].end {
		if t[j].visible {
			buf = append(buf, j)
		}
	}
	slices.SortFunc(buf, t.compare)
	return buf
}

func (t tree) appendText(dst []byte, i int) []byte {
	if !t[i].isObject() {
		return append(dst, t[i].text...)
	}
	dst = append(dst, '{')
	for n, j := range t.members(make([]int, 0, fewMembers), i) {
		if n > 0 {
			dst = append(dst, ',')
		}
		dst = t.appendText(append(jsonvalue.AppendString(dst, string(t[j].name)), ':'), j)
	}
	return append(dst, '}')
}

// parse sets v to the value of node i.
func (t tree) parse(v *jsonvalue.Value, i int) (err error) {
	if !t[i].isObject() {
		if *v, err = jsonvalue.Parse(t[i].text); err != nil {
			return fmt.Errorf("%w: %w", ErrMalformed, err)
		}
		return nil
	}
	members := t.members(make([]int, 0, fewMembers), i)
	*v = jsonvalue.Value{Kind: jsonvalue.Object, Members: make([]jsonvalue.Member, len(members))}
	for n := 0; n < len(members) && err == nil; n++ {
		v.Members[n].Name = string(t[members[n]].name)
		err = t.parse(&v.Members[n].Value, members[n])
	}
	return err
}

// parsedSize estimates the bytes that parse allocates for the root.
func (t tree) parsedSize() (size int) {
	for i := range t {
		size += len(t[i].name) + jsonvalue.ParsedSize(t[i].text)
	}
	return size
}
