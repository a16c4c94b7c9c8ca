package command_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/command"
)

// A pipeline of 16 writes of one key runs as one transaction.
func BenchmarkJoined(b *testing.B) {
	for _, line := range []string{"INCR k", "HSET k f# v", "LPUSH k v", "LPOP l"} {
		b.Run(strings.Fields(line)[0], func(b *testing.B) {
			s := newStore(b)
			var lines []string
			for i := range 16 {
				s.do("RPUSH", "l", "v")
				lines = append(lines, strings.ReplaceAll(line, "#", fmt.Sprint(i*7%16)))
			}
			ops := s.queueText(strings.Join(lines, "; "))
			key := s.load(&object.ReadSet{Keys: ops[0].Reads().Keys, Elements: []object.ElementRef{{}}}, 0, s.now)
			key.AllElements, key.Runs = false, []object.Run{{From: []byte{object.SubListElement}, To: []byte{object.SubListElement + 1}}}
			key.Arena = new(object.Arena)
			in, v, m := &object.Input{Stamp: object.Stamp{HLC: s.now + 1, Node: testNode, Inc: 1}}, &object.View{Keys: []object.KeyState{key}}, new(object.Mutation)
			room := slices.Grow(slices.Clone(key.Elements), 16)
			pool := new(sync.Pool)
			b.ReportAllocs()
			for b.Loop() {
				v.Keys[0] = key
				v.Keys[0].Elements = append(room[:0], key.Elements...)
				key.Arena.Reset()
				m.Reset()
				if command.NewMulti(ops, nil).Using(pool).Eval(in, v, m); len(m.Changes) != 16 {
					b.Fatal(len(m.Changes))
				}
			}
		})
	}
}
