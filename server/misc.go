package server

import (
	"math"
	"runtime/debug"
	"time"

	"github.com/rondokv/rondo/resp"
)

func slowlogGet(s *session, _ *resp.Command, args [][]byte) resp.Value {
	if len(args) > 3 {
		return resp.SubcommandSyntax(args[0], args[1]).Value()
	}
	n, ok := slowlogCount(args)
	if !ok {
		return resp.ErrCountMinusOne.Value()
	}
	var rows []resp.Value
	for _, e := range s.srv.slowlog.Newest(n) {
		rows = append(rows, e.Reply())
	}
	return resp.Array(rows...)
}

func slowlogLen(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	return resp.Int(int64(s.srv.slowlog.Len()))
}

func slowlogReset(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	s.srv.slowlog.Reset()
	return resp.OK()
}

func latencyLatest(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	return s.srv.latency.Latest()
}

func latencyHistory(s *session, _ *resp.Command, args [][]byte) resp.Value {
	return s.srv.latency.History(string(args[2]))
}

func latencyReset(s *session, _ *resp.Command, args [][]byte) resp.Value {
	return resp.Int(int64(s.srv.latency.Reset(args[2:])))
}

func latencyGraph(s *session, _ *resp.Command, args [][]byte) resp.Value {
	graph, ok := s.srv.latency.Graph(string(args[2]), time.Now())
	if !ok {
		return resp.Errf("ERR No samples available for event '%s'", args[2])
	}
	return resp.Verbatim(graph)
}

func latencyDoctor(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	return resp.Verbatim(s.srv.latency.Report(s.srv.live.Load().LatencyThreshold, time.Now()))
}

// latencyHistogram is LATENCY HISTOGRAM. It shows the named commands that were called, or all if none is named. The name of a
// container stands for all its subcommands.
func latencyHistogram(s *session, _ *resp.Command, args [][]byte) resp.Value {
	var f resp.Fields
	add := func(e *entry) {
		if h := e.stats.Latency.Snapshot(); h.Total > 0 {
			f.Add(e.cmd.Name, h.Reply())
		}
	}
	if len(args) == 2 {
		for _, e := range s.srv.table.all {
			add(e)
		}
	}
	for _, name := range args[2:] {
		if e := s.srv.table.named[resp.Lower(name)]; e != nil {
			add(e)
			for _, sub := range e.subs {
				add(sub)
			}
		}
	}
	return resp.Map(f...)
}

func memoryDoctor(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	return resp.Verbatim(s.srv.info.MemoryDoctor())
}

func memoryMallocStats(*session, *resp.Command, [][]byte) resp.Value {
	return resp.BulkString("Stats not supported for the current allocator")
}

func memoryPurge(*session, *resp.Command, [][]byte) resp.Value {
	debug.FreeOSMemory()
	return resp.OK()
}

func memoryStats(s *session, _ *resp.Command, _ [][]byte) resp.Value { return s.srv.info.MemoryStats() }

// maxDebugSleep bounds DEBUG SLEEP.
const maxDebugSleep = time.Hour

// debugCommand is DEBUG SLEEP, the only subcommand of DEBUG. It holds up this connection only.
func debugCommand(s *session, _ *resp.Command, args [][]byte) resp.Value {
	if !resp.EqualFold(args[1], "sleep") || len(args) != 3 {
		return resp.SubcommandSyntax(args[0], args[1]).Value()
	}
	// As with C's strtod, text that is not a number counts as 0.
	seconds, _ := resp.ParseFloat(args[2])
	d := time.Duration(min(max(seconds, 0), maxDebugSleep.Seconds()) * float64(time.Second))
	s.block(d, nil)
	return resp.OK()
}

// lastsaveCommand returns the time of the start, like a Redis that has never taken a snapshot. Rondo takes none.
func lastsaveCommand(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	return resp.Int(s.srv.conns.Started().Unix())
}

// slowlogCount reads the count of SLOWLOG GET.
func slowlogCount(args [][]byte) (int, bool) {
	if len(args) < 3 {
		return 10, true
	}
	n, ok := resp.ParseInt(args[2])
	if !ok || n < -1 {
		return 0, false
	}
	return int(min(n, math.MaxInt32)), true // more than the log ever keeps
}
