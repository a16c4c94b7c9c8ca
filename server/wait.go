package server

import (
	"encoding/binary"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// LogSyncer syncs a node's log for WAITAOF. Calls that wait at the same time share one sync.
type LogSyncer struct {
	node    object.NodeID
	started time.Time
	flush   func() error

	begun atomic.Uint64 // how many syncs have begun
	mu    sync.Mutex    // makes callers take turns
	done  uint64        // the number of the latest sync that succeeded
}

// NewLogSyncer returns the syncer of a node that has just started. flush puts all acknowledged writes on the disk; nil: they always are.
func NewLogSyncer(node object.NodeID, flush func() error) *LogSyncer {
	return &LogSyncer{node: node, started: time.Now(), flush: flush}
}

// sync returns once the writes that were acknowledged before the call are on the disk.
func (l *LogSyncer) sync() error {
	if l.flush == nil {
		return nil
	}
	tooEarly := l.begun.Load()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.done > tooEarly {
		return nil
	}
	n := l.begun.Add(1)
	if err := l.flush(); err != nil {
		return err
	}
	l.done = n
	return nil
}

// Answer is the handler of ask.SyncLog.
func (l *LogSyncer) Answer(object.NodeID, []byte) ([]byte, error) {
	uptime := time.Since(l.started)
	if err := l.sync(); err != nil {
		return nil, err
	}
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(l.node)), uint64(uptime)), nil
}

// waitAOFCommand is WAITAOF numlocal numreplicas timeout: https://redis.io/commands/waitaof. It syncs the logs at once, and does not wait for
// the next periodic sync. The numbers in its reply are never too high.
func waitAOFCommand(s *session, _ *resp.Command, args [][]byte) resp.Value {
	w, bad := parseWaitAOF(args)
	if bad != "" {
		return bad.Value()
	}
	reply := func(local, replicas int) resp.Value {
		return resp.Array(resp.Int(int64(local)), resp.Int(int64(replicas)))
	}
	since, wrote := s.exec.FirstWrite()
	log, alone := s.srv.opt.Log, s.exec.Topology.Standalone()
	switch {
	case log == nil:
		return resp.NotSupported("waitaof", "this node has no log").Value()
	case alone && (log.flush == nil || w.local == 1 && log.sync() == nil):
		return reply(1, 0)
	case alone:
		return reply(0, 0)
	case !wrote:
		return reply(1, 0)
	case w.local == 0 && w.replicas == 0:
		return reply(0, 0)
	}
	holders := s.exec.CountReplicas(max(w.replicas, 1), w.ms)
	copies := max(holders-s.srv.unsynced(s.writtenReplicas(), since), 0)
	return reply(min(copies, 1), copies)
}

// replicaAsker is a Node that can address the replicas of a slot. With any other Node, each member counts as a replica.
type replicaAsker interface {
	Ring() *ring.Ring
	AskEach(members []object.NodeID, q ask.Question, body []byte, timeout time.Duration) [][]byte
}

var _ replicaAsker = (*cluster.Node)(nil)

// writtenReplicas returns, for each partition that the connection has written, the nodes that may have acknowledged the writes.
func (s *session) writtenReplicas() [][]ring.NodeID {
	slots, epoch := s.exec.TakeWritten()
	if n, ok := s.srv.node.(replicaAsker); ok {
		return ownersSince(n.Ring(), slots, ring.Epoch(epoch))
	}
	var all []ring.NodeID
	for _, m := range s.exec.Topology.Members {
		all = append(all, ring.NodeID(m.Node))
	}
	return [][]ring.NodeID{all}
}

// ownersSince returns the owners of each slot. If a slot has moved since an epoch, it returns all members, as its former owners are unknown.
func ownersSince(r *ring.Ring, slots []object.Slot, epoch ring.Epoch) (sets [][]ring.NodeID) {
	for _, slot := range slots {
		p := r.PartitionOf(ring.Slot(slot))
		if r.Since(p) > epoch {
			var all []ring.NodeID
			for _, m := range r.Members() {
				all = append(all, m.ID)
			}
			return [][]ring.NodeID{all}
		}
		sets = append(sets, r.Owners(p))
	}
	return sets
}

// unsynced makes sets of replicas sync their logs, and returns how many nodes of the worst set may lack a connection's writes on their disks.
func (s *Server) unsynced(sets [][]ring.NodeID, since int64) (most int) {
	var nodes []object.NodeID
	for _, id := range slices.Concat(sets...) {
		nodes = append(nodes, object.NodeID(id))
	}
	slices.Sort(nodes)
	synced := s.syncLogs(slices.Compact(nodes), since)
	for _, set := range sets {
		n := 0
		for _, id := range set {
			if !synced[object.NodeID(id)] {
				n++
			}
		}
		most = max(most, n)
	}
	return most
}

// syncLogs returns which of some nodes have synced their logs. A node does not count if it has restarted since the first write, which a power
// cut may then have taken.
func (s *Server) syncLogs(nodes []object.NodeID, since int64) map[object.NodeID]bool {
	var answers [][]byte
	if n, ok := s.node.(replicaAsker); ok {
		answers = n.AskEach(nodes, ask.SyncLog, nil, ask.Timeout)
	} else {
		answers = s.node.AskAll(ask.SyncLog, nil)
	}
	age, own := s.nanos()-since, s.opt.Log
	synced := map[object.NodeID]bool{own.node: slices.Contains(nodes, own.node) && own.sync() == nil}
	for _, a := range answers {
		if len(a) == 16 {
			synced[object.NodeID(binary.BigEndian.Uint64(a))] = int64(binary.BigEndian.Uint64(a[8:])) > age
		}
	}
	return synced
}

// waitCommand is WAIT numreplicas timeout. It returns how many replicas, primaries included, hold what the connection has written
// since its last WAIT; if it has written nothing since then, the writes before count. The number is never too high. On a node
// that is alone it is 0.
func waitCommand(s *session, _ *resp.Command, args [][]byte) resp.Value {
	w, bad := parseWait(args)
	if bad != "" {
		return bad.Value()
	}
	if s.exec.Topology.Standalone() {
		return resp.Int(0)
	}
	return resp.Int(int64(s.exec.CountReplicas(w.replicas, w.ms)))
}

// waitInScript is WAIT or WAITAOF in a script. As in Redis, it returns at once. It counts no copy, because the script's writes are stored
// only when the script has ended.
func waitInScript(cmd *resp.Command, args [][]byte) resp.Value {
	parse, none := parseWait, resp.Int(0)
	if cmd.Name == "waitaof" {
		parse, none = parseWaitAOF, resp.Array(none, none)
	}
	if _, bad := parse(args); bad != "" {
		return bad.Value()
	}
	return none
}

// waitArgs are the arguments of WAIT or WAITAOF.
type waitArgs struct{ local, replicas, ms int64 }

func parseWait(args [][]byte) (w waitArgs, bad resp.Error) {
	var ok bool
	if w.replicas, ok = resp.ParseInt(args[1]); !ok {
		return w, resp.ErrNotInteger
	}
	w.ms, bad = parseTimeout(args[2])
	return w, bad
}

func parseWaitAOF(args [][]byte) (w waitArgs, bad resp.Error) {
	var ok bool
	if w.local, ok = resp.ParseInt(args[1]); !ok {
		return w, resp.ErrNotInteger
	}
	if w.local < 0 || w.local > 1 {
		return w, resp.NotInRange(0, 1)
	}
	if w.replicas, ok = resp.ParseInt(args[2]); !ok || w.replicas < 0 {
		return w, resp.ErrNotPositive
	}
	w.ms, bad = parseTimeout(args[3])
	return w, bad
}
