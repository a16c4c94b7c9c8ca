package server

import (
	"encoding/binary"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/executor"
	"github.com/rondokv/rondo/server/routing/topology"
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
	_, wrote := s.exec.FirstWrite()
	log, alone, listed := s.srv.opt.Log, s.exec.Topology.Standalone(), s.listedReplicas()
	switch {
	case log == nil:
		return resp.NotSupported("waitaof", "this node has no log; use WAIT").Value()
	case alone && (log.flush == nil || (w.local == 1 || w.replicas > 0 && listed > 0) && log.sync() == nil):
		return reply(1, listed)
	case alone:
		return reply(0, 0)
	case !wrote:
		return reply(1, replicasAmong(s.exec.Topology.FewestAlive()))
	case w.local == 0 && w.replicas == 0:
		return reply(0, 0)
	}
	copies := s.syncWrites(w.copies(), w.ms)
	return reply(min(copies, 1), replicasAmong(copies))
}

// replicasAmong returns how Redis would count some copies of a write. The first copy stands for Redis's primary, whichever node has it.
func replicasAmong(copies int) int { return max(copies-1, 0) }

// listedReplicas returns how many replicas a standalone node lists in its slot map. A listed replica is the node itself, so it has every write.
func (s *session) listedReplicas() int {
	if t := s.exec.Topology; t.Members[t.SelfIndex].Replica != nil {
		return 1
	}
	return 0
}

// syncWrites makes the replicas of the connection's writes sync their logs, and returns how many have these writes on disk. It returns as soon
// as want replicas do.
func (s *session) syncWrites(want, timeoutMs int64) int {
	timeout := ask.Timeout
	if timeoutMs > 0 && timeoutMs < timeout.Milliseconds() {
		timeout = time.Duration(timeoutMs) * time.Millisecond
	}
	deadline := time.Now().Add(timeout)
	halfOfRest := func() int64 { // for finding the holders, which then need about as long to sync
		if timeoutMs == 0 {
			return 0
		}
		return max(time.Until(deadline).Milliseconds()/2, 1)
	}
	first, _ := s.exec.FirstWrite()
	r := syncRound{srv: s.srv, topology: s.exec.Topology, want: want, deadline: deadline, firstWrite: first, countedSince: first}
	r.restarted = map[object.NodeID]bool{}
	r.held = s.exec.UnsyncedHolders(want, halfOfRest())
	r.sets, r.acknowledged = s.writtenReplicas(), s.exec.Acknowledged()
	copies, synced := r.run()
	if int64(copies) >= want || copies >= min(synced, r.held.Count()) || time.Now().After(deadline) {
		return copies
	}
	// A node that has failed since the writes may be one of their holders. The other replicas may have the writes too, or get them now.
	r.countedSince, s.exec.Topology = s.srv.nanos(), s.srv.topology()
	if r.held = s.exec.Recount(want, halfOfRest()); r.held.Count() > copies {
		more, _ := r.run()
		copies = max(copies, more)
	}
	return copies
}

// writtenReplicas returns, for each partition that the connection has written, the nodes that may have acknowledged the writes.
func (s *session) writtenReplicas() [][]ring.NodeID {
	slots, epoch := s.exec.TakeWritten()
	return ownersSince(s.srv.node.Ring(), slots, ring.Epoch(epoch))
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

// syncRound syncs the logs of the nodes that may hold some writes, and counts the copies on disk.
//
// A write's level proves how many replicas have it, but not which. So each node that has not synced lowers the count, because it may be one of
// them. The exception: if no synced node has had a message from any unsynced node since the writes, no acknowledgement came from those nodes.
type syncRound struct {
	srv      *Server
	topology *topology.Topology
	sets     [][]ring.NodeID // see writtenReplicas
	held     executor.Holders
	// acknowledged is how many of the holders the levels have proved. Reads have found the others.
	acknowledged int
	want         int64
	deadline     time.Time
	// firstWrite is Server.nanos before the writes. A node that has restarted since then may have lost them to a power cut.
	firstWrite int64
	// countedSince is Server.nanos before the holders have acknowledged.
	countedSince int64

	synced, heard, restarted map[object.NodeID]bool
}

// run returns the result of count, once the copies are as many as wanted or can grow no more.
func (r *syncRound) run() (copies, synced int) {
	var nodes []object.NodeID
	for _, id := range slices.Concat(r.sets...) {
		nodes = append(nodes, object.NodeID(id))
	}
	slices.Sort(nodes)
	nodes = slices.Compact(nodes)
	next, stop := r.srv.node.SyncLogs(nodes, time.Until(r.deadline))
	defer stop()
	own := r.srv.opt.Log
	r.synced = map[object.NodeID]bool{own.node: slices.Contains(nodes, own.node) && own.sync() == nil}
	r.heard = map[object.NodeID]bool{own.node: true}
	for _, id := range nodes {
		r.heard[id] = r.heard[id] || r.recent(r.srv.node.Silence(id))
	}
	for {
		copies, synced = r.count(nodes)
		// A read proves nothing if a holder has restarted, so holders from a read count only after all answers.
		if int64(copies) >= min(r.want, int64(r.held.Count())) && r.held.Count() <= r.acknowledged {
			return copies, synced
		}
		answer, ok := next()
		if !ok {
			return copies, synced
		}
		r.take(answer, nodes)
	}
}

// recent reports whether a message that came so long ago may have been an acknowledgement.
func (r *syncRound) recent(silence time.Duration) bool {
	return int64(silence) <= r.srv.nanos()-r.countedSince
}

// take counts an answer to ask.SyncLog.
func (r *syncRound) take(answer []byte, nodes []object.NodeID) {
	in := codec.NewReader(answer, ask.ErrMalformed)
	from, uptime := object.NodeID(in.Uint64()), int64(in.Uint64())
	r.restarted[from] = in.Err() != nil || uptime <= r.srv.nanos()-r.firstWrite
	r.synced[from] = !r.restarted[from]
	for _, id := range nodes {
		silence := time.Duration(in.Uint64())
		r.heard[id] = r.heard[id] || id == from || in.Err() != nil || r.recent(silence)
	}
}

// count returns how many nodes of each set are certain to have the writes on disk, and how many have synced.
func (r *syncRound) count(nodes []object.NodeID) (copies, fewestSynced int) {
	suspects := slices.ContainsFunc(nodes, func(id object.NodeID) bool { return r.heard[id] && !r.synced[id] })
	copies, fewestSynced = r.held.Count(), len(nodes)
	for _, set := range r.sets {
		left, synced, kept := r.held, 0, r.acknowledged
		for _, id := range set {
			if r.restarted[object.NodeID(id)] { // it may have lost the writes, so a read may have missed them
				kept--
				copies = min(copies, kept)
			}
			switch {
			case r.synced[object.NodeID(id)]:
				synced++
			case !suspects:
			case r.far(object.NodeID(id)):
				left.All--
			default:
				left.All, left.Near = left.All-1, left.Near-1
			}
		}
		copies, fewestSynced = min(copies, left.Count(), synced), min(fewestSynced, synced)
	}
	return max(copies, 0), fewestSynced
}

// far reports whether a node is a member of another datacenter.
func (r *syncRound) far(id object.NodeID) bool {
	t := r.topology
	return slices.ContainsFunc(t.Members, func(m topology.Member) bool { return m.Node == id && m.DC != t.Members[t.SelfIndex].DC })
}

// waitCommand is WAIT numreplicas timeout. It returns how many replicas besides the primary have the connection's writes since its
// last WAIT; if it has written nothing since then, the writes before count. The number is never too high. A standalone node counts only
// the replica that it lists.
func waitCommand(s *session, _ *resp.Command, args [][]byte) resp.Value {
	w, bad := parseWait(args)
	if bad != "" {
		return bad.Value()
	}
	if s.exec.Topology.Standalone() {
		return resp.Int(int64(s.listedReplicas()))
	}
	return resp.Int(int64(replicasAmong(s.exec.CountReplicas(w.copies(), w.ms))))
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

// copies returns how many copies of a write the client wants: see replicasAmong.
func (w waitArgs) copies() int64 { return min(max(w.replicas, 0), math.MaxInt32) + 1 }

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
