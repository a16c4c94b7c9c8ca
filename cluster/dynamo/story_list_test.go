package dynamo

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/rondokv/rondo/datatype/object"
)

// addList names the elements that a verb of lists looks at: a push none, LLEN their number, POP the first, and all other verbs all.
func (op *storyOp) addList(verb string, key int) {
	switch verb {
	case "POP": // as the command does it: no more of the list than it needs
		op.reads.Elements = append(op.reads.Elements, object.ElementRef{Key: key, Run: storyRun()})
	case "LLEN":
		op.reads.Elements = append(op.reads.Elements, object.ElementRef{Key: key, Count: true})
	case "LPOP", "LSET", "LRANGE":
		op.reads.Elements = append(op.reads.Elements, object.ElementRef{Key: key})
	}
}

func storyRun() *object.Run {
	return &object.Run{From: []byte{object.SubListElement}, To: []byte{object.SubListElement + 1}, Most: 1}
}

// evalList runs the verbs of lists.
func (op *storyOp) evalList(f []string, in *object.Input, k *object.KeyState, key int, m *object.Mutation) string {
	switch f[0] {
	case "LPUSH", "RPUSH": // key, value
		side := object.Head
		if f[0] == "RPUSH" {
			side = object.Tail
		}
		m.SetElement(key, object.ListElement(side, in.Stamp, 0), []byte(f[2]))
		return "OK"
	case "PUSH": // RPUSH that returns the length
		m.SetElement(key, object.ListElement(object.Tail, in.Stamp, 0), []byte(f[2]))
		return fmt.Sprint(k.Count(object.SubListElement) + 1)
	case "LLEN":
		return fmt.Sprint(k.Count(object.SubListElement))
	case "LRANGE":
		var all []string
		for _, value := range k.Live(object.SubListElement) {
			all = append(all, string(value))
		}
		return "[" + strings.Join(all, " ") + "]"
	case "POP":
		if !k.Reaches(storyRun()) {
			for _, e := range op.reads.Elements {
				e.Run.Most *= 2
			}
			m.ReadMore()
			return ""
		}
		for sub, value := range k.InRun(storyRun()) {
			m.DropElement(key, bytes.Clone(sub))
			return string(value)
		}
		return "nil"
	}
	for sub, value := range k.Live(object.SubListElement) {
		sub = append([]byte{object.SubListElement}, sub...)
		if f[0] == "LPOP" {
			m.DropElement(key, sub)
			return string(value)
		}
		m.SetElement(key, sub, []byte(f[2])) // LSET key value: the first element
		return "OK"
	}
	return "nil"
}
