package info

import (
	"fmt"
	"net"
	"strconv"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/conn"
	"github.com/rondokv/rondo/server/stats"
)

// rondo shows facts that Redis has no fields for.
func (r *reply) rondo() {
	_, inc := r.src.Node.Identity()
	t := r.src.Topology.Topology()
	r.Text("rondo_version", r.src.Program.Version)
	r.Int("databases", int64(r.DatabaseCount))
	r.Text("node_id", t.Self)
	r.Uint("incarnation", uint64(inc))
	if n, err := strconv.Atoi(r.src.Config.first("replicas")); err == nil {
		r.Int("replicas_configured", int64(n))
	}
	r.Int("replicas_effective", int64(t.Replicas))
	if d := r.src.Config.first("appendfsync", "durability"); d != "" {
		r.Text("durability", d)
	}
	r.Int("scattered_commands", r.src.Totals.Scattered.Load())
	r.Int("transactions_over_slots", r.src.Totals.SplitMulti.Load())
	spanning, partitions, _ := r.src.Totals.Spanned.Read()
	r.Int("spanning_transactions", spanning)
	r.Int("spanning_transaction_partitions", partitions)
	r.Int("messages_lost", r.src.Hub.Lost())
	r.admission()
	r.Int("command_panics", r.src.Totals.Panics.Load())
	r.Int("closed_protocol_error", r.src.Conns.Counters.Closed[conn.ProtocolError].Load())
	r.Int("closed_query_buffer_limit", r.src.Conns.Counters.Closed[conn.QueryLimit].Load())
	r.Int("closed_slow_request", r.src.Conns.Counters.Closed[conn.SlowCommand].Load())
	r.Int("closed_output_buffer_limit", r.src.Conns.Counters.Closed[conn.OutputLimit].Load())
	r.Int("closed_unread_reply", r.src.Conns.Counters.Closed[conn.Unread].Load())
	r.Int("closed_missed_message", r.src.Conns.Counters.Closed[conn.MissedMessage].Load())
	r.Int("closed_idle", r.src.Conns.Counters.Closed[conn.Idle].Load())
	for _, f := range r.src.Store.Figures.all() {
		r.Text(f.Name, f.Value)
	}
}

func (r *reply) admission() {
	s := r.src.Admission()
	r.Int("admission_limit", int64(s.Limit))
	r.Int("admission_running", int64(s.Running))
	r.Int("admission_delay_ms", s.Delay.Milliseconds())
	r.Int("admission_waiting_clients", int64(s.Waiting))
	r.Int("admission_wait_ms", s.Wait.Milliseconds())
}

// ring describes the cluster as this node sees it.
func (r *reply) ring() {
	t := r.src.Topology.Topology()
	r.Uint("ring_epoch", t.Epoch)
	r.Uint("ring_version", t.Version)
	r.Int("ring_nodes", int64(len(t.Members)))
	r.Int("ring_nodes_alive", int64(t.Alive()))
	r.Int("ring_slots_without_home", int64(object.SlotCount-t.ServedSlots))
	for i := range t.Members {
		m := &t.Members[i]
		state, slots := "ok", 0
		if m.Failed {
			state = "fail"
		}
		for _, run := range m.Slots {
			slots += int(run.Last) - int(run.First) + 1
		}
		r.Text("member"+strconv.Itoa(i), fmt.Sprintf("id=%s,address=%s,state=%s,primary_of_slots=%d", m.ID,
			net.JoinHostPort(m.Host, strconv.Itoa(m.Port)), state, slots))
	}
	r.Int("moved_replies", r.src.Totals.Moved.Load())
	r.Int("moved_nudges", r.src.Totals.Nudges.Load())
	for _, f := range r.src.Replication.all() {
		r.Text(f.Name, f.Value)
	}
}

// consistency shows the operations by level, for levels that were used.
func (r *reply) consistency() {
	levels := r.Levels
	r.Text("level_default", "read="+levels.Read.String()+",write="+levels.Write.String())
	r.src.Levels.Each(func(kind string, level quorum.Choice, l *stats.Level) {
		h := l.Latency.Snapshot()
		r.Text("level_"+kind+"_"+level.String(), fmt.Sprintf(
			"operations=%d,unavailable=%d,timeouts=%d,overloaded=%d,usec_per_operation=%.2f,p50=%.3f,p99=%.3f",
			h.Total, l.Unavailable.Load(), l.Timeouts.Load(), l.Overloaded.Load(), ratio(h.Nanos/1000, h.Total),
			h.Percentile(50), h.Percentile(99)))
	})
}
