package command

import (
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// eventByArgs returns under which name a command is told of where its arguments decide on that: pops, ZADD with INCR, and moves between lists.
func eventByArgs(command string, args [][]byte) (name string, sides [2]string) {
	switch command {
	case "blpop":
		return "lpop", sides
	case "brpop":
		return "rpop", sides
	case "lmpop":
		return popAt(args, 1), sides
	case "blmpop":
		return popAt(args, 2), sides
	case "zmpop":
		return popZSetAt(args, 1), sides
	case "bzmpop":
		return popZSetAt(args, 2), sides
	case "bzpopmin", "bzpopmax":
		return command[1:], sides
	case "zadd":
		for _, a := range args[2:] {
			if isWord(a, "incr") {
				return "zincr", sides
			}
			if _, isScore := resp.ParseLongDouble(a); isScore {
				break
			}
		}
	case "rpoplpush", "brpoplpush":
		return "lmove", [2]string{"rpop", "lpush"}
	case "lmove", "blmove":
		return "lmove", [2]string{sideOf(args[3]) + "pop", sideOf(args[4]) + "push"}
	}
	return command, sides
}

// direction returns the argument behind a number of keys, which is at index i, and the keys.
func direction(args [][]byte, i int) []byte {
	n, _ := resp.ParseInt(args[i]) // the parser has refused a wrong one
	return args[i+1+int(n)]
}

func popAt(args [][]byte, i int) string { return sideOf(direction(args, i)) + "pop" }

func popZSetAt(args [][]byte, i int) string {
	if isWord(direction(args, i), "min") {
		return "zpopmin"
	}
	return "zpopmax"
}

func sideOf(arg []byte) string {
	if isWord(arg, "left") {
		return "l"
	}
	return "r"
}

// tellMoved is tell for a move between two lists, or within one. The element arrives before it is gone.
func (o *noting) tellMoved(keys []object.KeyRef, ts []touch) {
	from, to := &ts[0], &ts[len(ts)-1]
	if !to.changed {
		return
	}
	o.appear(to, keys[len(keys)-1])
	o.add(EventList, o.sides[1], keys[len(keys)-1])
	o.add(EventList, o.sides[0], keys[0])
	if from.changed && !from.after {
		o.add(EventGeneric, "del", keys[0])
	}
}
