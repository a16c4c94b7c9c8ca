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
	n, err := slowlogCount(args)
	if err != nil {
		return failure(err)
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
	return s.srv.admin.latency.Latest()
}

func latencyHistory(s *session, _ *resp.Command, args [][]byte) resp.Value {
	return s.srv.admin.latency.History(string(args[2]))
}

func latencyReset(s *session, _ *resp.Command, args [][]byte) resp.Value {
	return resp.Int(int64(s.srv.admin.latency.Reset(args[2:])))
}

func latencyGraph(s *session, _ *resp.Command, args [][]byte) resp.Value {
	graph, ok := s.srv.admin.latency.Graph(string(args[2]), time.Now())
	if !ok {
		return resp.Errf("ERR No samples available for event '%s'", args[2])
	}
	return resp.Verbatim(graph)
}

func latencyDoctor(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	return resp.Verbatim(s.srv.admin.latency.Report(s.srv.live.Load().LatencyThreshold, time.Now()))
}

// latencyHistogram is LATENCY HISTOGRAM. It shows the named commands that were called, or all if none is named. The name of a
// container stands for all its subcommands.
func latencyHistogram(s *session, _ *resp.Command, args [][]byte) resp.Value {
	names, all := args[2:], s.srv.table.all
	var kvs []resp.Value
	add := func(e *entry) {
		if h := e.stats.Latency.Snapshot(); h.Total > 0 {
			kvs = append(kvs, resp.BulkString(e.cmd.Name), h.Reply())
		}
	}
	for _, e := range all {
		if len(names) == 0 {
			add(e)
		}
	}
	for _, name := range names {
		full := string(lowerASCII(name))
		for _, e := range all {
			if e.cmd.Name == full || len(e.cmd.Name) > len(full) && e.cmd.Name[:len(full)+1] == full+"|" {
				add(e)
			}
		}
	}
	return resp.Map(kvs...)
}

func memoryDoctor(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	return resp.Verbatim(s.srv.memoryReport())
}

func memoryMallocStats(*session, *resp.Command, [][]byte) resp.Value {
	return resp.BulkString("Stats not supported for the current allocator")
}

func memoryPurge(*session, *resp.Command, [][]byte) resp.Value {
	debug.FreeOSMemory()
	return resp.OK()
}

// memoryStats is MEMORY STATS, with those of Redis's figures that make sense for a store whose data is on disk.
func memoryStats(c *session, _ *resp.Command, _ [][]byte) resp.Value {
	s := c.srv
	m := s.memory()
	cached := min(max(s.storeBytes().cached, 0), m.used)
	var keys int64
	for _, db := range s.keys.Databases() {
		keys += db.Keys
	}
	var kvs []resp.Value
	num := func(name string, n int64) { kvs = append(kvs, resp.BulkString(name), resp.Int(n)) }
	float := func(name string, f float64) { kvs = append(kvs, resp.BulkString(name), resp.Double(f)) }
	num("peak.allocated", m.peak)
	num("total.allocated", m.used)
	num("startup.allocated", m.startup)
	num("replication.backlog", 0)
	num("clients.slaves", 0)
	num("clients.normal", s.clientFigures().memory)
	num("cluster.links", 0)
	num("aof.buffer", 0)
	num("lua.caches", 0)
	num("functions.caches", 0)
	num("overhead.total", m.used-cached)
	num("keys.count", keys)
	num("dataset.bytes", cached)
	float("dataset.percentage", 100*ratio(cached, max(m.used-m.startup, cached)))
	float("peak.percentage", 100*ratio(m.used, m.peak))
	num("allocator.allocated", m.heap)
	num("allocator.active", m.used)
	num("allocator.resident", m.used+m.heapFree)
	float("fragmentation", ratio(m.resident, m.used))
	num("fragmentation.bytes", m.resident-m.used)
	return resp.Map(kvs...)
}

func moduleList(*session, *resp.Command, [][]byte) resp.Value { return resp.Array() }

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

// roleCommand replies as a master without replicas, since Rondo's nodes have no such roles.
func roleCommand(*session, *resp.Command, [][]byte) resp.Value {
	return resp.Array(resp.BulkString("master"), resp.Int(0), resp.Array())
}

// lastsaveCommand returns the time of the start, like a Redis that has never taken a snapshot. Rondo takes none.
func lastsaveCommand(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	return resp.Int(s.srv.conns.Started().Unix())
}

// slowlogCount reads the count of SLOWLOG GET.
func slowlogCount(args [][]byte) (int, error) {
	if len(args) < 3 {
		return 10, nil
	}
	n, ok := resp.ParseInt(args[2])
	if !ok || n < -1 {
		return 0, resp.ErrCountMinusOne
	}
	return int(min(n, math.MaxInt32)), nil // more than the log ever keeps
}
