package command_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
)

// eventsOf runs a line and returns the events of some classes that it tells of.
func (s *store) eventsOf(line string, classes command.EventClass) string {
	limits := command.DefaultLimits()
	limits.Events = func() command.EventClass { return classes }
	s.table = corecmd.NewTable(limits)
	op, _ := s.parse(byteArgs(words(line)))
	s.run(op)
	var told []string
	for _, e := range op.Events() {
		told = append(told, fmt.Sprintf("%s %s", e.Key.Name, e.Name))
	}
	return strings.Join(told, ", ")
}

// The names and classes are those of redis-server 7.0.15.
func TestEventsByArguments(t *testing.T) {
	s := newStore(t)
	s.do("RPUSH", "l", "2", "1")
	s.do("ZADD", "z", "1", "a", "2", "b", "3", "c")
	for _, step := range []struct {
		line    string
		classes command.EventClass
		want    string
	}{
		{"SORT l STORE to", command.EventList, "to sortstore"},
		{"SORT l STORE to", command.EventSet | command.EventZSet | command.EventGeneric, ""},
		{"SORT no STORE to", command.EventList | command.EventGeneric, "to del"},
		{"ZMPOP 1 z MAX", command.EventZSet, "z zpopmax"},
		{"ZMPOP 1 z min\x00.", command.EventZSet, "z zpopmin"},
		{"HSETEX h EX 100 FIELDS 1 f v", command.EventHash, "h hset, h hexpire"},
		{"HGETEX h PERSIST FIELDS 1 f", command.EventHash, "h hpersist"},
		{"HEXPIRE h 0 FIELDS 1 f", command.EventHash | command.EventGeneric, "h hdel, h del"},
		{"INCREX n EX 100", command.EventString, "n incrby"},
		{"INCREX n UBOUND 0 PERSIST", command.EventString | command.EventGeneric, ""},
		{"INCREX n PERSIST", command.EventGeneric, "n persist"},
		{"INCREX n EX 100", command.EventGeneric, "n expire"},
		{"INCREX n BYFLOAT 1", command.EventString, "n incrbyfloat"},
		{"INCREX n EXAT 1", command.EventString | command.EventGeneric, "n del"},
	} {
		if got := s.eventsOf(step.line, step.classes); got != step.want {
			t.Errorf("%q tells %q, want %q", step.line, got, step.want)
		}
	}
}

// Keyspace events do not change what keyspace_hits and keyspace_misses count.
func TestHitsWithEvents(t *testing.T) {
	s := newStore(t)
	s.do("SADD", "s", "m")
	limits := command.DefaultLimits()
	limits.Events = func() command.EventClass { return command.EventSet | command.EventMiss }
	s.table = corecmd.NewTable(limits)
	for _, line := range []string{"SUNION s no s", "SUNIONSTORE to s no s", "MGET s no s"} {
		args := byteArgs(words(line))
		op, _ := s.parse(args)
		reply := s.run(op)
		if hits, misses := s.table[factsOf(args).Name].Hits.Found(op, args, &reply); hits != 2 || misses != 1 {
			t.Errorf("%s: %d hits and %d misses, want 2 and 1", line, hits, misses)
		}
	}
}
