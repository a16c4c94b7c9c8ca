package server

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/conn"
	"github.com/rondokv/rondo/server/stats"
)

// infoSection is one section of INFO.
type infoSection struct {
	title string
	// byDefault: shown by INFO without arguments.
	byDefault bool
	write     func(*infoReport)
}

// infoReport is the reply to one INFO of one connection.
type infoReport struct {
	stats.InfoWriter
	srv  *Server
	mode mode
	port mode // the mode of the listener
	// pending is what the writes of the calling script add to the counts of keys.
	pending  [object.DBCount]command.KeyCounts
	hasRondo bool // the reply has the section Rondo
}

// infoSections returns the sections of INFO in order. A section's name is its title in lower case.
func infoSections() []infoSection {
	return []infoSection{
		{"Server", true, (*infoReport).server},
		{"Clients", true, (*infoReport).clients},
		{"Memory", true, (*infoReport).memory},
		{"Persistence", true, (*infoReport).persistence},
		{"Stats", true, (*infoReport).stats},
		{"Replication", true, (*infoReport).replication},
		{"CPU", true, (*infoReport).cpu},
		{"Modules", true, func(*infoReport) {}},
		{"Commandstats", false, (*infoReport).commandStats},
		{"Errorstats", true, (*infoReport).errorStats},
		{"Latencystats", false, (*infoReport).latencyStats},
		{"Cluster", true, (*infoReport).cluster},
		{"Keyspace", true, (*infoReport).keyspace},
		{"Rondo", true, (*infoReport).rondo},
		{"Ring", true, (*infoReport).ring},
		{"Consistency", true, (*infoReport).consistency},
	}
}

// infoCommand is INFO [section ...].
func infoCommand(s *session, _ *resp.Command, args [][]byte) resp.Value {
	r := infoReport{srv: s.srv, mode: s.mode, port: s.port}
	return r.reply(chooseSections(args[1:]))
}

// reply returns the sections that want selects.
func (r *infoReport) reply(want func(infoSection) bool) resp.Value {
	r.hasRondo = slices.ContainsFunc(infoSections(), func(sec infoSection) bool { return sec.title == "Rondo" && want(sec) })
	for _, sec := range infoSections() {
		if want(sec) {
			r.Section(sec.title)
			sec.write(r)
		}
	}
	return resp.Verbatim(r.String())
}

// chooseSections returns which sections the arguments of INFO select. Unknown names select none.
func chooseSections(names [][]byte) func(infoSection) bool {
	all, byDefault := false, len(names) == 0
	var chosen []string
	for _, n := range names {
		switch name := resp.Lower(n); name {
		case "all", "everything":
			all = true
		case "default":
			byDefault = true
		default:
			chosen = append(chosen, name)
		}
	}
	return func(s infoSection) bool {
		return all || byDefault && s.byDefault || slices.Contains(chosen, strings.ToLower(s.title))
	}
}

func (r *infoReport) keyspace() {
	for db, n := range r.srv.keys.Databases() {
		n.Keys, n.Expires = n.Keys+r.pending[db].Keys, n.Expires+r.pending[db].Expires
		if n.Keys <= 0 || db != 0 && r.mode == clusterMode {
			continue
		}
		var ttl int64
		if n.Expires > 0 {
			ttl = r.srv.admin.ttls[db].Load()
		}
		r.Text("db"+strconv.Itoa(db), fmt.Sprintf("keys=%d,expires=%d,avg_ttl=%d", n.Keys, n.Expires, ttl))
	}
}

func (r *infoReport) cluster() { r.Bool("cluster_enabled", r.port == clusterMode) }

// ring describes the ring as this node sees it.
func (r *infoReport) ring() {
	t := r.srv.topology()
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
	r.Int("moved_replies", r.srv.totals.moved.Load())
	r.Int("moved_nudges", r.srv.totals.nudges.Load())
	if of := r.srv.opt.ReplicationInfo; of != nil {
		for _, f := range of() {
			r.Text(f.Name, f.Value)
		}
	}
}

// consistency shows the operations by level, for levels that were used.
func (r *infoReport) consistency() {
	levels := r.srv.shared.Load().defaults
	r.Text("level_default", "read="+levels.Read.String()+",write="+levels.Write.String())
	r.srv.levels.each(func(kind string, level cluster.Level, l *levelStats) {
		h := l.latency.Snapshot()
		r.Text("level_"+kind+"_"+level.String(), fmt.Sprintf(
			"operations=%d,unavailable=%d,timeouts=%d,overloaded=%d,usec_per_operation=%.2f,p50=%.3f,p99=%.3f",
			h.Total, l.unavailable.Load(), l.timeouts.Load(), l.overloaded.Load(), ratio(h.Nanos/1000, h.Total),
			h.Percentile(50), h.Percentile(99)))
	})
}

// replication describes a master without replicas, since Rondo's nodes have no such roles.
func (r *infoReport) replication() {
	const none = "0000000000000000000000000000000000000000"
	r.Text("role", "master")
	r.Int("connected_slaves", 0)
	r.Text("master_failover_state", "no-failover")
	r.Text("master_replid", r.srv.runID())
	r.Text("master_replid2", none)
	r.Int("master_repl_offset", 0)
	r.Int("second_repl_offset", -1)
	r.Int("repl_backlog_active", 0)
	r.Int("repl_backlog_size", 0)
	r.Int("repl_backlog_first_byte_offset", 0)
	r.Int("repl_backlog_histlen", 0)
}

func (r *infoReport) cpu() {
	t := processCPU()
	r.Float("used_cpu_sys", t.sys, 6)
	r.Float("used_cpu_user", t.user, 6)
	r.Float("used_cpu_sys_children", t.childSys, 6)
	r.Float("used_cpu_user_children", t.childUser, 6)
}

// denials shows the counts of the ACL. Redis 7.2 has them in the section Stats, and older programs for Rondo read them in the section
// Rondo. A reply with both sections has them once, since a monitor may refuse a repeated field.
func (r *infoReport) denials() {
	s := r.srv
	r.Int("acl_access_denied_auth", s.totals.deniedAuth.Load())
	r.Int("acl_access_denied_cmd", s.totals.deniedCommand.Load())
	r.Int("acl_access_denied_key", s.totals.deniedKey.Load())
	r.Int("acl_access_denied_channel", s.totals.deniedChannel.Load())
}

// rondo shows facts that Redis has no fields for.
func (r *infoReport) rondo() {
	s := r.srv
	_, inc := s.node.Identity()
	t := s.topology()
	r.Text("rondo_version", s.opt.Version)
	r.Text("node_id", t.Self)
	r.Uint("incarnation", uint64(inc))
	if n, err := strconv.Atoi(s.setting("replicas")); err == nil {
		r.Int("replicas_configured", int64(n))
	}
	r.Int("replicas_effective", int64(t.Replicas))
	if d := s.setting("appendfsync", "durability"); d != "" {
		r.Text("durability", d)
	}
	r.Int("scattered_commands", s.totals.scattered.Load())
	r.Int("transactions_over_slots", s.totals.splitMulti.Load())
	spanning, partitions, _ := s.totals.spanned.Read()
	r.Int("spanning_transactions", spanning)
	r.Int("spanning_transaction_partitions", partitions)
	r.Int("messages_lost", s.hub.Lost())
	r.denials()
	r.Int("command_panics", s.totals.panics.Load())
	r.Int("closed_protocol_error", s.conns.Counters.Closed[conn.ProtocolError].Load())
	r.Int("closed_query_buffer_limit", s.conns.Counters.Closed[conn.QueryLimit].Load())
	r.Int("closed_slow_request", s.conns.Counters.Closed[conn.SlowCommand].Load())
	r.Int("closed_output_buffer_limit", s.conns.Counters.Closed[conn.OutputLimit].Load())
	r.Int("closed_unread_reply", s.conns.Counters.Closed[conn.Unread].Load())
	r.Int("closed_idle", s.conns.Counters.Closed[conn.Idle].Load())
	for _, f := range s.engineFigures() {
		r.Text(f.Name, f.Value)
	}
}

func (s *Server) engineFigures() []Figure {
	if s.opt.EngineInfo == nil {
		return nil
	}
	return s.opt.EngineInfo()
}

// setting returns the value of the first of these names that is a setting.
func (s *Server) setting(names ...string) string {
	items := s.tableItems()
	for _, name := range names {
		for _, it := range items {
			if it.Name == name {
				return it.Value
			}
		}
	}
	return ""
}
