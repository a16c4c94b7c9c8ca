package dynamo

import (
	"fmt"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/datatype/stream"
)

// addSearch sets the first read set of HBUMP and XADD. HBUMP is an HINCRBY that names its field only when it runs, as a script does.
// XADD returns how many entries the stream has ever got, after a star if the id has a large sequence. Neither runs in a MULTI.
func (op *storyOp) addSearch(verb string) {
	switch verb {
	case "HBUMP":
		op.reads.Open, op.reads.Confined = true, true
	case "XADD":
		op.reads.Elements = new(stream.Reader).Reads(nil, 0)
	}
}

func (op *storyOp) evalSearch(f []string, in *object.Input, k *object.KeyState, m *object.Mutation) string {
	if f[0] == "XADD" {
		s := stream.Open(in, &object.View{Keys: []object.KeyState{*k}}, 0)
		added := s.Added + 1
		id, _ := s.NextID()
		s.Add(m, id, [][]byte{{'f'}, {'v'}})
		if id.Seq >= 1<<20 {
			return fmt.Sprint("*", added)
		}
		return fmt.Sprint(added)
	}
	if op.reads.Elements == nil {
		op.reads.Elements = []object.ElementRef{{Sub: hashSub(f[2])}}
		if in.Load == nil || in.Load(&op.reads) != nil {
			m.ReadMore()
			return ""
		}
	}
	return op.eval(append([]string{"HINCRBY"}, f[1:]...), in, k, 0, m)
}

// evalGroupRead runs XREADGROUP for the only group of a stream. It returns how many entries the group has delivered now.
func evalGroupRead(in *object.Input, k *object.KeyState, m *object.Mutation) string {
	sub := stream.GroupSub(nil)
	row, _ := k.Element(sub)
	p, _, _ := stream.DecodeProgress(row)
	entries, _ := p.Next(new(stream.Reader), stream.Open(in, &object.View{Keys: []object.KeyState{*k}}, 0), 0)
	m.SetElement(0, sub, p.Append(nil))
	return fmt.Sprint(len(entries))
}
