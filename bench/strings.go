package bench

import (
	"context"
	"fmt"
	"slices"
)

// Commands on strings beside Set and Get.
const (
	GetMiss Command = "get_miss"  // a key that never was there
	SetEx   Command = "set_ex"    // a key that is there gets another value and a TTL
	IncrNew Command = "incr_new"  // a new key each time
	Expire  Command = "expire"    // a key that is there gets a TTL
	SetNXEx Command = "set_nx_ex" // a new key each time, with a TTL
	Del     Command = "del"       // a key that is there; see side.refill
	Get10K  Command = "get_10k"   // keys of their own, one for largeShare others
	Set10K  Command = "set_10k"
)

const (
	largeSize   = 10 << 10
	largeShare  = 100
	largeFamily = "large:"
	// largeMost bounds the requests of all rounds of a Set10K cell, by ending turns early: Redis keeps them in its log, 10 GB.
	largeMost = 1_000_000
	// unusedKeys is how many numbers absent and new keys are taken from: more than any run sends, within load.KeyDigits.
	unusedKeys = 1 << 38
	// longTTL, in seconds, outlasts any run.
	longTTL     = "86400"
	longTTLBulk = "\r\n$5\r\n" + longTTL
)

// stringCommands are in the order in which they are measured.
func stringCommands() []Command {
	return []Command{Set, Get, GetMiss, SetEx, IncrNew, Expire, SetNXEx, Del, Get10K, Set10K}
}

func (c Command) large() bool   { return c == Get10K || c == Set10K }
func (c Command) creates() bool { return c == IncrNew || c == SetNXEx }

// litters reports whether a command leaves keys, TTLs, tombstones or gigabytes of log that other commands would pay for.
func (c Command) litters() bool {
	return slices.Contains([]Command{SetEx, IncrNew, Expire, SetNXEx, Del, Set10K}, c)
}

// keySpace is the keys that a command works on.
type keySpace struct {
	prefix    string
	keys      int64
	valueSize int
}

func (o CompareOptions) keySpace(c Command) keySpace {
	switch family := c.collection(); {
	case c == GetMiss:
		return keySpace{"nil:" + o.KeyPrefix, unusedKeys, o.ValueSize}
	case c == IncrNew:
		return keySpace{"incr:" + o.KeyPrefix, unusedKeys, o.ValueSize}
	case c == SetNXEx:
		return keySpace{"nx:" + o.KeyPrefix, unusedKeys, o.ValueSize}
	case c.large():
		return keySpace{largeFamily + o.KeyPrefix, max(o.Keys/largeShare, 1), largeSize}
	case family == loadRange.collection():
		return keySpace{family + o.KeyPrefix, min(o.collections(), rangeLists), o.fieldSize()}
	case family != "":
		return keySpace{family + o.KeyPrefix, o.collections(), o.fieldSize()}
	}
	return keySpace{o.KeyPrefix, o.Keys, o.ValueSize}
}

// reply is what each reply to a command begins with when the command did what its cell is named for; nil = any value.
func (c Command) reply(valueSize int) []byte {
	switch c {
	case Set, SetEx, SetNXEx, Set10K:
		return []byte("+OK\r\n")
	case Get, Get10K:
		return fmt.Appendf(nil, "$%d\r\n", valueSize)
	case GetMiss:
		return []byte("$-1\r\n")
	case IncrNew, Expire, Del:
		return []byte(":1\r\n")
	}
	return nil
}

// appendOnStrings appends a request, but for its last line end.
func (r *requests) appendOnStrings(dst []byte) []byte {
	switch r.command {
	case Set, Set10K:
		return r.appendValue(r.appendKey(append(dst, "*3\r\n$3\r\nSET\r\n"...)))
	case Get, GetMiss, Get10K:
		return r.appendKey(append(dst, "*2\r\n$3\r\nGET\r\n"...))
	case SetEx:
		dst = r.appendValue(r.appendKey(append(dst, "*5\r\n$3\r\nSET\r\n"...)))
		return append(dst, "\r\n$2\r\nEX"+longTTLBulk...)
	case SetNXEx:
		dst = r.appendValue(r.appendKey(append(dst, "*6\r\n$3\r\nSET\r\n"...)))
		return append(dst, "\r\n$2\r\nNX\r\n$2\r\nEX"+longTTLBulk...)
	case IncrNew:
		return r.appendKey(append(dst, "*2\r\n$4\r\nINCR\r\n"...))
	case Expire:
		return append(r.appendKey(append(dst, "*3\r\n$6\r\nEXPIRE\r\n"...)), longTTLBulk...)
	case Del:
		return r.appendKey(append(dst, "*2\r\n$3\r\nDEL\r\n"...))
	}
	return r.appendOnElements(dst)
}

// renew replaces the server by one that holds the filled key space and nothing else. Deleting instead would leave tombstones
// with one kind of server and none with the other.
func (s *side) renew(ctx context.Context) error {
	s.proc.Kill() // its data is not worth an orderly end
	if err := s.end(); err != nil {
		return err
	}
	s.reqs, s.popped, s.putOff = nil, 0, 0
	clear(s.loaded)
	return s.start(ctx)
}
