package info

import (
	"math"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rondokv/rondo/cluster/keyspace/evict"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/admission"
	"github.com/rondokv/rondo/server/conn"
	"github.com/rondokv/rondo/server/routing/topology"
	"github.com/rondokv/rondo/server/stats"
)

// Describe implements prometheus.Collector. It describes nothing, since the metrics of a command or level appear with its first use.
func (*Reporter) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (r *Reporter) Collect(ch chan<- prometheus.Metric) {
	out := metricWriter{ch: ch}
	r.collectTotals(out)
	r.collectCommands(out)
	r.collectLevels(out)
	r.collectUsers(out)
}

func (r *Reporter) collectTotals(w metricWriter) {
	t, conns := r.src.Totals, &r.src.Conns.Counters
	w.counter("evicted_keys_total", "Keys that this node evicted because of maxmemory or a filling disk.", r.src.Node.Evictor().Count())
	w.gauge("maxmemory_data_bytes", "Size of the keys on this node before compression: the figure that maxmemory limits.", r.src.Node.DataBytes())
	e := r.src.Node.Evictor()
	w.gauge("maxmemory_bytes", "The setting maxmemory; 0 is none.", e.MaxBytes())
	w.gauge("maxmemory_evicts", "1 unless maxmemory-policy is noeviction.", one(e.Policy() != evict.None))
	w.gauge("maxmemory_full", "1 while writes that add data return OOM.", one(e.Full()))
	w.counter("connections_received_total", "Client connections accepted.", conns.Accepted.Load())
	w.counter("connections_rejected_total", "Client connections turned away: over maxclients, or by protected mode.", conns.Rejected.Load())
	w.counter("keyspace_hits_total", "Keys that reads found.", t.Hits.Load())
	w.counter("keyspace_misses_total", "Keys that reads did not find.", t.Misses.Load())
	w.counter("error_replies_total", "Error replies sent.", t.Errors.Load())
	w.counter("tls_connections_total", "TLS handshakes of clients that were done.", conns.TLS.Load())
	w.counter("tls_failures_total", "TLS handshakes of clients that failed.", conns.TLSFailed.Load())
	w.counter("auth_failures_total", "AUTH and HELLO with a wrong user or password.", t.DeniedAuth.Load())
	w.counter("access_denied_total", "Commands refused because their user may not run them.",
		t.DeniedCommand.Load()+t.DeniedKey.Load()+t.DeniedChannel.Load()+t.DeniedDatabase.Load())
	w.counter("panics_total", "Commands that panicked.", t.Panics.Load())
	w.counter("scattered_commands_total", "Commands that ran slot by slot.", t.Scattered.Load())
	w.counter("split_transactions_total", "MULTI transactions that ran slot by slot.", t.SplitMulti.Load())
	w.sizes("transaction_partitions", "Partitions that each transaction over several slots touched.", &t.Spanned)
	w.counter("moved_replies_total", "Commands of the cluster port answered with MOVED.", t.Moved.Load())
	w.counter("moved_nudges_total", "MOVED replies that only told a client of a change in the ring.", t.Nudges.Load())

	ring := r.src.Topology.Topology()
	w.gauge("ring_epoch", "Epoch of the ring.", int64(ring.Epoch))
	w.gauge("ring_members", "Members of the ring.", int64(len(ring.Members)))
	w.gauge("ring_members_alive", "Members of the ring that this node takes for reachable.", int64(ring.Alive()))
	w.gauge("ring_slots_without_home", "Slots of which no replica is reachable.", int64(object.SlotCount-ring.ServedSlots))
	w.gauge("ring_slots_without_quorum", "Slots of which no majority of the replicas is reachable.", slotsWithoutQuorum(ring))
	w.admission(r.src.Admission())
	w.counter("admission_dropped_clients_total", "Connections whose waiting commands were dropped, because their client had given up.", t.GivenUp.Load())
	w.gauge("connected_clients", "Client connections open.", int64(r.src.Clients.Count()))

	expirer := r.src.Node.Expirer()
	w.value("expiry_lag_seconds", "Age of the oldest expired key or field that this node has not yet tried to remove.", prometheus.GaugeValue, expirer.Lag().Seconds())
	w.value("expiry_delay_seconds", "How long a connection waits for each TTL that it sets.", prometheus.GaugeValue, expirer.Delay().Seconds())

	memory := r.src.ClientMemory()
	w.gauge("client_memory_bytes", "Large commands, replies and messages of all clients: the figure that maxmemory-clients limits.", memory.Bytes)
	w.gauge("client_memory_limit_bytes", "The setting maxmemory-clients; 0 is none.", memory.Limit)
	w.gauge("client_memory_waiting_clients", "Connections that wait because of maxmemory-clients.", int64(memory.Waiting))

	in, out := r.src.Clients.NetBytes()
	w.counter("net_input_bytes_total", "Bytes received from clients.", in)
	w.counter("net_output_bytes_total", "Bytes sent to clients.", out)
	w.value("uptime_seconds", "Time since the server was made.", prometheus.GaugeValue, float64(r.src.Conns.Now())/1e9)
	for limit, cause := range map[string]conn.Cause{
		"protocol": conn.ProtocolError, "query-buffer": conn.QueryLimit, "slow-command": conn.SlowCommand,
		"output-buffer": conn.OutputLimit, "unread": conn.Unread, "idle": conn.Idle, "maxmemory-clients": conn.Evicted,
		"missed-message": conn.MissedMessage,
	} {
		w.labels = prometheus.Labels{"limit": limit}
		w.counter("connections_cut_total", "Client connections closed at a limit, by which.", conns.ClosedBy(cause).Load())
	}
	for reason, n := range map[string]int64{
		"auth": t.DeniedAuth.Load(), "command": t.DeniedCommand.Load(), "key": t.DeniedKey.Load(), "channel": t.DeniedChannel.Load(),
		"database": t.DeniedDatabase.Load(),
	} {
		w.labels = prometheus.Labels{"reason": reason}
		w.counter("acl_denials_total", "Failed logins and denied commands, by the reason in ACL LOG.", n)
	}
}

// slotsWithoutQuorum counts the slots that cannot be used at QUORUM.
func slotsWithoutQuorum(t *topology.Topology) (n int64) {
	for slot := range object.Slot(object.SlotCount) {
		if at := t.Place(slot); at.Alive <= at.Replicas/2 {
			n++
		}
	}
	return n
}

// collectCommands writes the metrics of the commands that were called. Latencies are added up by the groups of COMMAND DOCS.
func (r *Reporter) collectCommands(w metricWriter) {
	byFamily := make(map[string]stats.Snapshot)
	for _, e := range r.src.Commands {
		calls, rejected := e.Stats.Calls.Load(), e.Stats.Rejected.Load()
		if calls == 0 && rejected == 0 {
			continue
		}
		w.labels = prometheus.Labels{"command": e.Name}
		w.counter("commands_total", "Commands that ran, by command.", calls)
		w.counter("commands_failed_total", "Commands that ran and answered an error.", e.Stats.Failed.Load())
		w.counter("commands_rejected_total", "Commands refused before they ran.", rejected)
		w.value("command_seconds_total", "Time spent on commands.", prometheus.CounterValue, float64(e.Stats.Nanos.Load())/1e9)
		h := byFamily[e.Docs.Group]
		h.Merge(&e.Stats.Latency)
		if h.Total > 0 {
			byFamily[e.Docs.Group] = h
		}
	}
	for family, h := range byFamily {
		w.labels = prometheus.Labels{"family": family}
		w.latency("command_latency_seconds",
			"How long clients waited for a command inside the server, by family; commands of a pipeline wait for their chunk.", h)
	}
}

// collectLevels writes the metrics of the consistency levels that were used.
func (r *Reporter) collectLevels(w metricWriter) {
	r.src.Levels.Each(func(kind string, level quorum.Choice, l *stats.Level) {
		w.labels = prometheus.Labels{"kind": kind, "level": level.String()}
		w.latency("operation_latency_seconds", "How long clients waited for an operation on keys inside the server, by kind and consistency level; "+
			"those of a pipeline wait for their chunk.", l.Latency.Snapshot())
		w.counter("operations_unavailable_total", "Operations refused because too few replicas were reachable; nothing was stored.", l.Unavailable.Load())
		w.counter("operations_timeout_total", "Operations of unknown outcome.", l.Timeouts.Load())
		w.counter("operations_overloaded_total", "Operations refused because a queue was full; nothing was stored.", l.Overloaded.Load())
	})
}

// collectUsers writes the metrics of the users that have sent a command.
func (r *Reporter) collectUsers(w metricWriter) {
	for _, u := range r.src.Totals.Users.All() {
		quoted := strconv.Quote(u.Name) // a name may have any bytes, but a label must be UTF-8
		w.labels = prometheus.Labels{"user": quoted[1 : len(quoted)-1]}
		w.counter("user_commands_total", "Commands of a user's clients and of their scripts, including refused commands.", u.Commands)
		w.counter("user_script_commands_total", "The part of rondo_user_commands_total that scripts called.", u.Scripted)
		w.counter("user_input_bytes_total", "Bytes received from a user's clients.", u.BytesIn)
		w.counter("user_output_bytes_total", "Bytes sent to a user's clients.", u.BytesOut)
		w.value("user_seconds_total", "How long a user's connections waited for replies inside the server, without blocked waits.",
			prometheus.CounterValue, float64(u.Nanos)/1e9)
	}
}

// metricWriter sends metrics with the same labels to Prometheus. It puts "rondo_" before their names.
type metricWriter struct {
	ch     chan<- prometheus.Metric
	labels prometheus.Labels
}

func (w metricWriter) admission(s admission.Stats) {
	w.gauge("waiting_bytes", "Bytes of commands that wait for other nodes.", s.Bytes)
	w.gauge("admission_limit", "Places that running operations may take: one for each key or command, and for each 16 KiB.", int64(s.Limit))
	w.gauge("admission_running", "Places that running operations take.", int64(s.Running))
	w.gauge("admission_waiting_clients", "Connections whose next command waits for admission.", int64(s.Waiting))
	w.value("admission_wait_seconds", "How long the oldest waiting command has waited for admission.", prometheus.GaugeValue, s.Wait.Seconds())
	w.value("admission_delay_seconds", "How long admitted operations have taken lately.", prometheus.GaugeValue, s.Delay.Seconds())
	w.counter("admission_waits_total", "Waits for admission that have ended.", s.Waits)
	w.value("admission_waited_seconds_total", "Time of the waits for admission that have ended.", prometheus.CounterValue, s.Waited.Seconds())
}

func (w metricWriter) desc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("rondo_"+name, help, nil, w.labels)
}

func (w metricWriter) value(name, help string, kind prometheus.ValueType, v float64) {
	w.ch <- prometheus.MustNewConstMetric(w.desc(name, help), kind, v)
}

func (w metricWriter) counter(name, help string, n int64) {
	w.value(name, help, prometheus.CounterValue, float64(n))
}

func (w metricWriter) gauge(name, help string, n int64) {
	w.value(name, help, prometheus.GaugeValue, float64(n))
}

func (w metricWriter) sizes(name, help string, h *stats.Sizes) {
	count, sum, upTo := h.Read()
	w.ch <- prometheus.MustNewConstHistogram(w.desc(name, help), uint64(count), float64(sum), upTo)
}

// latency writes a histogram. Buckets below a microsecond and above half a minute are left out.
func (w metricWriter) latency(name, help string, h stats.Snapshot) {
	const first, last = 10, 35
	buckets := make(map[float64]uint64, last-first+1)
	var below uint64
	for i, n := range h.Counts {
		below += uint64(n)
		if i >= first && i <= last {
			buckets[math.Ldexp(1e-9, i)] = below
		}
	}
	w.ch <- prometheus.MustNewConstHistogram(w.desc(name, help), uint64(h.Total), float64(h.Nanos)/1e9, buckets)
}

func one(b bool) int64 {
	if b {
		return 1
	}
	return 0
}
