package bench

import (
	"slices"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/bench/load"
)

// Commands on lists and sorted sets, measured where they are asked for. Each list and sorted set has elementsEach elements at first.
const (
	LPush   Command = "lpush"
	RPush   Command = "rpush"
	LPop    Command = "lpop" // one of elementsEach elements; see side.refill
	RPop    Command = "rpop"
	ZAdd    Command = "zadd"    // a member that is there gets another score
	ZPopMin Command = "zpopmin" // one of elementsEach members

	// The first so many elements of a list of rangeMost.
	LRange100 Command = "lrange_100"
	LRange300 Command = "lrange_300"
	LRange500 Command = "lrange_500"
	LRange600 Command = "lrange_600"
)

const (
	rangeMost  = 600
	rangeLists = 100
	maxScore   = 1_000_000
)

// Commands that prepare a cell and are not measured.
const (
	loadList   Command = "load list"
	loadRange  Command = "load range"
	loadRanked Command = "load sorted set"
)

// AllCells are those that can be asked for.
func AllCells() []Cell {
	return append(DefaultCells(), cellsOf(LPush, RPush, LPop, RPop, ZAdd, ZPopMin, LRange100, LRange300, LRange500, LRange600)...)
}

// pops reports whether a command takes an element or a key away, so that it has to be refilled.
func (c Command) pops() bool { return slices.Contains([]Command{SPop, LPop, RPop, ZPopMin, Del}, c) }

// queueCollection is collection for the commands of this file.
func (c Command) queueCollection() string {
	switch c {
	case LPush, RPush, loadList:
		return "list:"
	case LPop, RPop:
		return "queue:"
	case ZAdd, loadRanked:
		return "zset:"
	case ZPopMin:
		return "zpop:"
	case loadRange:
		return "range:"
	}
	if strings.HasPrefix(string(c), "lrange_") {
		return "range:"
	}
	return ""
}

// loads returns the command that makes the keys of a family.
func loads(family string) Command {
	switch family {
	case largeFamily:
		return Set10K
	case "hash:":
		return loadHash
	case "list:", "queue:":
		return loadList
	case "range:":
		return loadRange
	case "zset:", "zpop:":
		return loadRanked
	}
	return loadSet
}

// appendOnQueues appends a request of this file, but for its last line end.
func (r *requests) appendOnQueues(dst []byte) []byte {
	switch r.command {
	case LPush:
		return r.appendValue(r.appendKey(append(dst, "*3\r\n$5\r\nLPUSH\r\n"...)))
	case RPush:
		return r.appendValue(r.appendKey(append(dst, "*3\r\n$5\r\nRPUSH\r\n"...)))
	case LPop:
		return r.appendKey(append(dst, "*2\r\n$4\r\nLPOP\r\n"...))
	case RPop:
		return r.appendKey(append(dst, "*2\r\n$4\r\nRPOP\r\n"...))
	case ZPopMin:
		return r.appendKey(append(dst, "*2\r\n$7\r\nZPOPMIN\r\n"...))
	case ZAdd:
		return r.appendMember(r.appendKey(append(dst, "*4\r\n$4\r\nZADD\r\n"...)), r.rng.Int64N(elementsEach))
	case loadList, loadRange:
		n := elementsEach
		if r.command == loadRange {
			n = rangeMost
		}
		dst = r.appendKey(append(strconv.AppendInt(append(dst, '*'), int64(2+n), 10), "\r\n$5\r\nRPUSH\r\n"...))
		for range n {
			dst = r.appendValue(dst)
		}
		return dst
	case loadRanked:
		dst = r.appendKey(append(strconv.AppendInt(append(dst, '*'), 2+2*elementsEach, 10), "\r\n$4\r\nZADD\r\n"...))
		for i := range int64(elementsEach) {
			dst = r.appendMember(dst, i)
		}
		return dst
	}
	count, _ := strconv.ParseInt(strings.TrimPrefix(string(r.command), "lrange_"), 10, 64)
	dst = r.appendKey(append(dst, "*4\r\n$6\r\nLRANGE\r\n"...))
	digits := int64(2)
	if count > 100 {
		digits = 3
	}
	dst = append(strconv.AppendInt(append(dst, "\r\n$1\r\n0\r\n$"...), digits, 10), "\r\n"...)
	return strconv.AppendInt(dst, count-1, 10)
}

// appendRefill appends the element that a key has lost.
func (r *requests) appendRefill(dst []byte) []byte {
	switch r.prefix[:strings.IndexByte(r.prefix, ':')+1] {
	case "queue:":
		return r.appendValue(r.appendKey(append(dst, "*3\r\n$5\r\nRPUSH\r\n"...)))
	case "zpop:":
		return r.appendMember(r.appendKey(append(dst, "*4\r\n$4\r\nZADD\r\n"...)), r.member)
	}
	return appendElement(r.appendKey(append(dst, "*3\r\n$4\r\nSADD\r\n"...)), r.member)
}

// appendMember appends a score, of twelve digits, and a member.
func (r *requests) appendMember(dst []byte, member int64) []byte {
	return appendElement(load.AppendPadded(append(dst, "\r\n$12\r\n"...), r.rng.Int64N(maxScore)), member)
}
