package corecmd

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/streamcmd"
)

// lastArgument is the place of a timeout that follows any number of keys.
const lastArgument = 0

// waiting returns the row of a command that waits. Its timeout is the argument at that index, and parse gets the other arguments.
func waiting(name string, parse command.Parser, timeout int, notify command.Notifier) command.Command {
	index := func(args [][]byte) int { return cmp.Or(timeout, len(args)-1) }
	c := command.Command{Name: name, Notify: notify}
	c.Timeout = func(args [][]byte) (int64, resp.Error) { return parseTimeout(args[index(args)]) }
	c.Parse = func(args [][]byte, db uint8) (command.Op, resp.Value) {
		i := index(args)
		op, reply := parse(append(args[:i:i], args[i+1:]...), db)
		if _, bad := parseTimeout(args[i]); op != nil && bad != "" {
			return nil, bad.Value()
		}
		return op, reply
	}
	return c
}

// parseTimeout reads a time in seconds, with a fraction.
func parseTimeout(arg []byte) (ms int64, bad resp.Error) {
	x, ok := resp.ParseLongDouble(arg)
	if !ok {
		return 0, resp.ErrTimeoutNotNum
	}
	switch f := math.Ceil(x.Float64() * 1000); {
	case f < 0, f >= math.MaxInt64: // Redis lets it overflow
		return 0, resp.ErrTimeoutNeg
	default:
		return int64(f), ""
	}
}

// AwaitedBy returns what an operation takes from, which the parser of a waiting command has made.
func AwaitedBy(op command.Op) command.Awaited {
	switch o := ordinaryPop(command.Inner(op)).(type) {
	case *moveElement:
		return command.Awaited{Keys: o.keys[:1], Type: object.TypeList, Moves: true}
	case *popZSet:
		return command.Awaited{Keys: o.Keys, Type: object.TypeSortedSet}
	default:
		return command.Awaited{Keys: o.Reads().Keys, Type: object.TypeList}
	}
}

// TakenBy returns the keys from which a command takes elements that a blocked client may wait for. Most commands have none.
func TakenBy(c *command.Invocation, op command.Op) command.Awaited {
	switch c.Name {
	case "lpop", "rpop", "lmpop", "blpop", "brpop", "blmpop":
		return command.Awaited{Keys: op.Reads().Keys, Type: object.TypeList}
	case "lmove", "rpoplpush", "blmove", "brpoplpush":
		return command.Awaited{Keys: op.Reads().Keys[:1], Type: object.TypeList, Moves: true}
	case "zpopmin", "zpopmax", "zmpop", "bzpopmin", "bzpopmax", "bzmpop":
		return command.Awaited{Keys: op.Reads().Keys, Type: object.TypeSortedSet}
	}
	return streamcmd.TakenBy(c)
}

// FromSome returns the arguments of a waiting command that takes from some of its keys only.
func FromSome(args, keys [][]byte) [][]byte {
	if command.IsWord(args[0], "blmpop") || command.IsWord(args[0], "bzmpop") {
		n, _ := resp.ParseInt(args[2]) // the parser has refused a wrong one
		return slices.Concat(args[:2], [][]byte{strconv.AppendInt(nil, int64(len(keys)), 10)}, keys, args[3+n:])
	}
	return slices.Concat(args[:1], keys, args[len(args)-1:])
}
