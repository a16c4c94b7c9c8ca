package command

import (
	"math"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// Timeout reads how long a waiting command may wait, in ms; 0 for ever.
type Timeout func(args [][]byte) (ms int64, bad resp.Error)

// timeoutAt reads the timeout from the argument at index i, or from the last one if i is 0.
func timeoutAt(i int) Timeout {
	return func(args [][]byte) (int64, resp.Error) {
		if i == 0 {
			return parseTimeout(args[len(args)-1])
		}
		return parseTimeout(args[i])
	}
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

// parseBlockingPop parses BLPOP and BRPOP.
func parseBlockingPop(side object.Side) Parser {
	return func(args [][]byte, db uint8) (Op, resp.Value) {
		if _, bad := parseTimeout(args[len(args)-1]); bad != "" {
			return nil, bad.Value()
		}
		return newPopFirst(args[1:len(args)-1], db, reach{side: side, n: 1}, true), resp.Value{}
	}
}

// waitingAlso makes the parser of a command that waits out of that of one which does not. The timeout is the argument at index i, which
// the other command does not have.
func waitingAlso(parse Parser, i int) Parser {
	return func(args [][]byte, db uint8) (Op, resp.Value) {
		rest := append(append(make([][]byte, 0, len(args)-1), args[:i]...), args[i+1:]...)
		op, reply := parse(rest, db)
		if op == nil {
			return nil, reply
		}
		if _, bad := parseTimeout(args[i]); bad != "" {
			return nil, bad.Value()
		}
		return op, reply
	}
}

// Awaited is what a waiting command takes from: the first of some keys that is of a type. While it waits it passes over those of another.
type Awaited struct {
	Keys []object.KeyRef
	Type object.Type
	// Moves says that the command pushes the element to another key.
	Moves bool
}

// AwaitedBy returns what an operation takes from, which the parser of a waiting command has made.
func AwaitedBy(op Op) Awaited {
	switch o := Inner(op).(type) {
	case *moveElement:
		return Awaited{Keys: o.keys[:1], Type: object.TypeList, Moves: true}
	case *popZSet:
		return Awaited{Keys: o.keys, Type: object.TypeSortedSet}
	default:
		return Awaited{Keys: o.Reads().Keys, Type: object.TypeList}
	}
}

// FromOne returns the arguments of a waiting command that takes from one of its keys only.
func FromOne(args [][]byte, key []byte) [][]byte {
	if isWord(args[0], "blmpop") || isWord(args[0], "bzmpop") {
		n, _ := resp.ParseInt(args[2]) // the parser has refused a wrong one
		return append([][]byte{args[0], args[1], []byte("1"), key}, args[3+n:]...)
	}
	return [][]byte{args[0], key, args[len(args)-1]}
}
