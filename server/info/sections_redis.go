package info

import (
	"cmp"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/conn"
)

// server is the section Server. The fields about Redis's build have values that clients can parse, but no meaning.
func (r *reply) server() {
	up := int64(time.Duration(r.src.Conns.Now()) / time.Second)
	exe, _ := os.Executable() // empty if the system does not know it
	program, mode := r.src.Program, "standalone"
	if r.ClusterMode {
		mode = "cluster"
	}
	r.Text("redis_version", program.RedisVersion)
	r.Text("redis_git_sha1", (program.Commit + "00000000")[:8])
	r.Bool("redis_git_dirty", program.Modified)
	r.Text("redis_build_id", "0000000000000000")
	r.Text("redis_mode", mode)
	r.Text("os", systemName())
	r.Int("arch_bits", strconv.IntSize)
	r.Text("monotonic_clock", "Go runtime")
	r.Text("multiplexing_api", "Go runtime")
	r.Text("go_version", runtime.Version())
	r.Int("process_id", int64(os.Getpid()))
	r.Text("process_supervised", "no")
	r.Text("run_id", r.runID())
	r.Int("tcp_port", int64(r.TCPPort))
	r.Int("server_time_usec", time.Now().UnixMicro())
	r.Int("uptime_in_seconds", up)
	r.Int("uptime_in_days", up/86400)
	r.Int("hz", int64(time.Second/SampleInterval))
	r.Int("configured_hz", int64(time.Second/SampleInterval))
	r.Int("lru_clock", time.Now().Unix()&(1<<24-1))
	r.Text("executable", exe)
	r.Text("config_file", program.ConfigFile)
	r.Int("io_threads_active", 0)
}

func (r *reply) clients() {
	c := r.src.Clients.Usage()
	r.Int("connected_clients", int64(r.src.Clients.Count()))
	r.Int("cluster_connections", 0)
	r.Int("maxclients", int64(r.MaxClients))
	r.Int("client_recent_max_input_buffer", c.MaxQueryBytes)
	r.Int("client_recent_max_output_buffer", c.MaxOutputBytes)
	r.Int("blocked_clients", c.Blocked)
	r.Int("tracking_clients", int64(r.src.Tracker.Clients()))
	r.Int("clients_in_timeout_table", 0)
}

func (r *reply) memory() {
	m := r.readMemory()
	total := systemMemory()
	u := r.usedMemory(m, r.Memory.Bytes)
	r.Bytes("used_memory", u.all)
	r.Bytes("used_memory_rss", m.resident)
	r.Bytes("used_memory_peak", u.peak)
	r.Text("used_memory_peak_perc", percent(u.all, u.peak))
	r.Int("used_memory_overhead", u.all-u.dataset)
	r.Int("used_memory_startup", u.startup)
	r.Int("used_memory_dataset", u.dataset)
	r.Text("used_memory_dataset_perc", percent(u.dataset, max(u.all-u.startup, u.dataset)))
	r.Int("allocator_allocated", m.heap)
	r.Int("allocator_active", m.used)
	r.Int("allocator_resident", m.used+m.heapFree)
	r.Bytes("total_system_memory", total)
	r.Int("used_memory_vm_eval", 0)
	r.Bytes("used_memory_lua", 0)
	scripts, scriptBytes := r.src.Scripts.Cached()
	r.Int("used_memory_scripts_eval", int64(scriptBytes))
	r.Int("number_of_cached_scripts", int64(scripts))
	libraries, libraryBytes, functions := r.src.Scripts.Libraries().All(), 0, 0
	for _, lib := range libraries {
		libraryBytes += len(lib.Source)
		functions += len(lib.Functions)
	}
	r.Int("number_of_functions", int64(functions))
	r.Int("number_of_libraries", int64(len(libraries)))
	r.Int("used_memory_vm_functions", 0)
	r.Bytes("used_memory_vm_total", 0)
	r.Int("used_memory_functions", int64(libraryBytes))
	r.Bytes("used_memory_scripts", int64(scriptBytes+libraryBytes))
	r.Bytes("maxmemory", r.Memory.Bytes)
	r.Text("maxmemory_policy", cmp.Or(r.Memory.Policy, "noeviction"))
	r.Int("maxmemory_data", r.src.Node.DataBytes()) // the size that maxmemory limits
	r.Float("allocator_frag_ratio", ratio(m.used, m.heap), 2)
	r.Int("allocator_frag_bytes", m.used-m.heap)
	r.Float("allocator_rss_ratio", ratio(m.used+m.heapFree, m.used), 2)
	r.Int("allocator_rss_bytes", m.heapFree)
	r.Float("rss_overhead_ratio", ratio(m.resident, m.used+m.heapFree), 2)
	r.Int("rss_overhead_bytes", m.resident-m.used-m.heapFree)
	r.Float("mem_fragmentation_ratio", ratio(m.resident, m.used), 2)
	r.Int("mem_fragmentation_bytes", m.resident-m.used)
	r.Int("mem_not_counted_for_evict", 0)
	r.Int("mem_replication_backlog", 0)
	r.Int("mem_total_replication_buffers", 0)
	r.Int("mem_clients_slaves", 0)
	r.Int("mem_clients_normal", r.src.Clients.Usage().MemoryBytes)
	r.Int("mem_cluster_links", 0)
	r.Int("mem_aof_buffer", 0)
	r.Text("mem_allocator", "go")
	r.Int("active_defrag_running", 0)
	r.Int("lazyfree_pending_objects", 0)
	r.Int("lazyfreed_objects", 0)
}

func percent(part, whole int64) string { return fmt.Sprintf("%.2f%%", 100*ratio(part, whole)) }

func ratio(part, whole int64) float64 {
	if whole == 0 {
		return 0
	}
	return float64(part) / float64(whole)
}

// persistence describes the store's log in the fields of Redis's append-only file. It is always on, and there are no snapshots.
func (r *reply) persistence() {
	r.Int("loading", 0)
	r.Int("async_loading", 0)
	r.Int("current_cow_peak", 0)
	r.Int("current_cow_size", 0)
	r.Int("current_cow_size_age", 0)
	r.Text("current_fork_perc", "0.00")
	r.Int("current_save_keys_processed", 0)
	r.Int("current_save_keys_total", 0)
	r.Int("rdb_changes_since_last_save", r.earlierChanges.Load()+r.changes())
	r.Int("rdb_bgsave_in_progress", 0)
	r.Int("rdb_last_save_time", r.src.Conns.Started().Unix())
	r.Text("rdb_last_bgsave_status", "ok")
	r.Int("rdb_last_bgsave_time_sec", -1)
	r.Int("rdb_current_bgsave_time_sec", -1)
	r.Int("rdb_saves", 0)
	r.Int("rdb_last_cow_size", 0)
	r.Int("rdb_last_load_keys_expired", 0)
	r.Int("rdb_last_load_keys_loaded", 0)
	r.Int("aof_enabled", 1)
	r.Int("aof_rewrite_in_progress", 0)
	r.Int("aof_rewrite_scheduled", 0)
	r.Int("aof_last_rewrite_time_sec", -1)
	r.Int("aof_current_rewrite_time_sec", -1)
	r.Text("aof_last_bgrewrite_status", "ok")
	r.Int("aof_rewrites", 0)
	r.Int("aof_rewrites_consecutive_failures", 0)
	r.Text("aof_last_write_status", r.writeStatus())
	r.Int("aof_last_cow_size", 0)
	r.Int("module_fork_in_progress", 0)
	r.Int("module_fork_last_cow_size", 0)
	if size := r.storeBytes().log; size >= 0 {
		r.Int("aof_current_size", size)
	}
}

// writeStatus returns err while the store accepts no writes.
func (r *reply) writeStatus() string {
	if writable := r.src.Store.Writable; writable != nil && writable() != nil {
		return "err"
	}
	return "ok"
}

func (r *reply) stats() {
	t := r.src.Totals
	run := r.lifetimeCounts().since(r.baseline.Load())
	rate := r.rates.Figures()
	r.Int("total_connections_received", r.src.Conns.Counters.Accepted.Load())
	r.Int("total_commands_processed", t.Commands.Load())
	r.Int("instantaneous_ops_per_sec", int64(rate.Commands))
	r.Int("total_net_input_bytes", run.in)
	r.Int("total_net_output_bytes", run.out)
	r.Int("total_net_repl_input_bytes", 0)
	r.Int("total_net_repl_output_bytes", 0)
	r.Float("instantaneous_input_kbps", rate.BytesIn/1024, 2)
	r.Float("instantaneous_output_kbps", rate.BytesOut/1024, 2)
	r.Text("instantaneous_input_repl_kbps", "0.00")
	r.Text("instantaneous_output_repl_kbps", "0.00")
	r.Int("rejected_connections", r.src.Conns.Counters.Rejected.Load())
	r.Int("sync_full", 0)
	r.Int("sync_partial_ok", 0)
	r.Int("sync_partial_err", 0)
	r.Int("expired_keys", run.expired)
	r.Text("expired_stale_perc", "0.00")
	r.Int("expired_time_cap_reached_count", 0)
	r.Int("evicted_keys", run.evicted)
	r.Int("evicted_clients", r.src.Conns.Counters.ClosedBy(conn.Evicted).Load())
	r.Int("total_eviction_exceeded_time", 0)
	r.Int("current_eviction_exceeded_time", 0)
	r.Int("keyspace_hits", t.Hits.Load())
	r.Int("keyspace_misses", t.Misses.Load())
	r.Int("pubsub_channels", int64(r.src.Hub.Count(pubsub.Channel)))
	r.Int("pubsub_patterns", int64(r.src.Hub.Count(pubsub.Pattern)))
	r.Int("pubsubshard_channels", int64(r.src.Hub.Count(pubsub.Shard)))
	r.Int("latest_fork_usec", 0)
	r.Int("total_forks", 0)
	r.Int("migrate_cached_sockets", 0)
	r.Int("slave_expires_tracked_keys", 0)
	r.Int("active_defrag_hits", 0)
	r.Int("active_defrag_misses", 0)
	r.Int("active_defrag_key_hits", 0)
	r.Int("active_defrag_key_misses", 0)
	r.Int("total_active_defrag_time", 0)
	r.Int("current_active_defrag_time", 0)
	tracked := r.src.Tracker.Stats()
	r.Int("tracking_total_keys", tracked.Keys)
	r.Int("tracking_total_items", tracked.Copies)
	r.Int("tracking_total_prefixes", tracked.Prefixes)
	r.Int("unexpected_error_replies", 0)
	r.Int("total_error_replies", t.Errors.Load())
	r.Int("dump_payload_sanitizations", 0)
	r.Int("total_reads_processed", run.reads)
	r.Int("total_writes_processed", run.writes)
	r.Int("io_threaded_reads_processed", 0)
	r.Int("io_threaded_writes_processed", 0)
	r.Int("acl_access_denied_auth", t.DeniedAuth.Load())
	r.Int("acl_access_denied_cmd", t.DeniedCommand.Load())
	r.Int("acl_access_denied_key", t.DeniedKey.Load())
	r.Int("acl_access_denied_channel", t.DeniedChannel.Load())
	r.Int("acl_access_denied_db", t.DeniedDatabase.Load())
	r.Int("reply_buffer_shrinks", 0)
	r.Int("reply_buffer_expands", 0)
}

func (r *reply) commandStats() {
	for _, e := range r.src.Commands {
		st := e.Stats
		calls, rejected := st.Calls.Load(), st.Rejected.Load()
		if calls == 0 && rejected == 0 {
			continue
		}
		usec := st.Nanos.Load() / 1000
		r.Text("cmdstat_"+e.Name, fmt.Sprintf("calls=%d,usec=%d,usec_per_call=%.2f,rejected_calls=%d,failed_calls=%d",
			calls, usec, ratio(usec, calls), rejected, st.Failed.Load()))
	}
}

func (r *reply) errorStats() {
	for _, e := range r.src.Totals.ErrorsByCode.All() {
		r.Text("errorstat_"+e.Code, "count="+strconv.FormatInt(e.Count, 10))
	}
}

// latencyStats shows percentiles as powers of two, since latencies are counted in such buckets.
func (r *reply) latencyStats() {
	for _, e := range r.src.Commands {
		h := e.Stats.Latency.Snapshot()
		if h.Total == 0 || len(r.Percentiles) == 0 {
			continue
		}
		figures := make([]string, len(r.Percentiles))
		for i, p := range r.Percentiles {
			figures[i] = fmt.Sprintf("p%s=%.3f", strconv.FormatFloat(p, 'f', -1, 64), h.Percentile(p))
		}
		r.Text("latency_percentiles_usec_"+e.Name, strings.Join(figures, ","))
	}
}

// replication describes the role of the client's port.
func (r *reply) replication() {
	const none = "0000000000000000000000000000000000000000"
	if r.MasterHost == "" {
		r.Text("role", "master")
	} else {
		r.replicaRole()
	}
	if r.Replica == nil {
		r.Int("connected_slaves", 0)
	} else {
		r.Int("connected_slaves", 1)
		r.Text("slave0", fmt.Sprintf("ip=%s,port=%d,state=online,offset=%d,lag=0", r.Replica.Host, r.Replica.Port, r.Offset))
	}
	r.Text("master_failover_state", "no-failover")
	r.Text("master_replid", r.runID())
	r.Text("master_replid2", none)
	r.Int("master_repl_offset", r.Offset)
	r.Int("second_repl_offset", -1)
	r.Int("repl_backlog_active", 0)
	r.Int("repl_backlog_size", 0)
	r.Int("repl_backlog_first_byte_offset", 0)
	r.Int("repl_backlog_histlen", 0)
}

// replicaRole describes a replica that is in sync.
func (r *reply) replicaRole() {
	r.Text("role", "slave")
	r.Text("master_host", r.MasterHost)
	r.Int("master_port", int64(r.MasterPort))
	r.Text("master_link_status", "up")
	r.Int("master_last_io_seconds_ago", 0)
	r.Int("master_sync_in_progress", 0)
	r.Int("slave_read_repl_offset", r.Offset)
	r.Int("slave_repl_offset", r.Offset)
	r.Int("slave_priority", 100)
	r.Bool("slave_read_only", r.ReadOnly)
	r.Int("replica_announced", 1)
}

func (r *reply) cpu() {
	t := processCPU()
	r.Float("used_cpu_sys", t.sys, 6)
	r.Float("used_cpu_user", t.user, 6)
	r.Float("used_cpu_sys_children", t.childSys, 6)
	r.Float("used_cpu_user_children", t.childUser, 6)
}

func (r *reply) cluster() { r.Bool("cluster_enabled", r.ClusterPort) }

func (r *reply) keyspace() {
	if r.Databases == nil {
		r.Databases = r.src.Keys.Databases
	}
	for db, n := range r.Databases() {
		n.Keys, n.Expires = n.Keys+r.Pending[db].Keys, n.Expires+r.Pending[db].Expires
		if n.Keys <= 0 || db != 0 && r.ClusterMode {
			continue
		}
		var ttl int64
		if n.Expires > 0 {
			ttl = r.ttls.of(db)
		}
		r.Text("db"+strconv.Itoa(db), fmt.Sprintf("keys=%d,expires=%d,avg_ttl=%d", n.Keys, n.Expires, ttl))
	}
}

func (r *reply) modules() {
	for _, m := range command.Modules() {
		r.Text("module", fmt.Sprintf("name=%s,ver=%d,api=1,filters=0,usedby=[],using=[],options=[]", m.Name, m.Version))
	}
}
