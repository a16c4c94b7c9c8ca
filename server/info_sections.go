package server

import (
	"cmp"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"time"

	"github.com/rondokv/rondo/cluster/pubsub"
)

// server is the section Server. The fields about Redis's build have values that clients can parse, but no meaning.
func (r *infoReport) server() {
	s := r.srv
	up := int64(time.Duration(s.nanos()) / time.Second)
	_, port := s.listenAddr(r.port)
	exe, err := os.Executable()
	if err != nil {
		exe = ""
	}
	r.text("redis_version", RedisVersion)
	sha1, dirty := BuiltFrom().gitFields()
	r.text("redis_git_sha1", sha1)
	r.int("redis_git_dirty", dirty)
	r.text("redis_build_id", "0000000000000000")
	r.text("redis_mode", r.mode.name())
	r.text("os", systemName())
	r.int("arch_bits", strconv.IntSize)
	r.text("monotonic_clock", "Go runtime")
	r.text("multiplexing_api", "Go runtime")
	r.text("go_version", runtime.Version())
	r.int("process_id", int64(os.Getpid()))
	r.text("process_supervised", "no")
	r.text("run_id", s.runID())
	r.int("tcp_port", int64(port))
	r.int("server_time_usec", time.Now().UnixMicro())
	r.int("uptime_in_seconds", up)
	r.int("uptime_in_days", up/86400)
	r.int("hz", int64(time.Second/rateInterval))
	r.int("configured_hz", int64(time.Second/rateInterval))
	r.int("lru_clock", time.Now().Unix()&(1<<24-1))
	r.text("executable", exe)
	r.text("config_file", s.opt.ConfigFile)
	r.int("io_threads_active", 0)
}

// name returns the mode as INFO (redis_mode) and HELLO (mode) show it.
func (f mode) name() string {
	if f == clusterMode {
		return "cluster"
	}
	return "standalone"
}

func (r *infoReport) clients() {
	c := r.srv.clientFigures()
	r.int("connected_clients", int64(r.srv.sessions.count()))
	r.int("cluster_connections", 0)
	r.int("maxclients", int64(r.srv.live.Load().MaxClients))
	r.int("client_recent_max_input_buffer", c.query)
	r.int("client_recent_max_output_buffer", c.output)
	r.int("blocked_clients", c.blocked)
	r.int("tracking_clients", int64(r.srv.tracker.clients.Load()))
	r.int("clients_in_timeout_table", 0)
}

// clientFigures are the longest query and output buffers of all clients, the number of blocked clients, and the memory of all.
type clientFigures struct{ query, output, blocked, memory int64 }

func (s *Server) clientFigures() (f clientFigures) {
	for _, c := range s.sessions.shown() {
		m := c.memory()
		f.query, f.output = max(f.query, m.query), max(f.output, m.output)
		f.memory += m.total
		if c.blocked.Load() {
			f.blocked++
		}
	}
	return f
}

func (r *infoReport) memory() {
	m := r.srv.memory()
	total := systemMemory()
	r.bytes("used_memory", m.used)
	r.bytes("used_memory_rss", m.resident)
	r.bytes("used_memory_peak", m.peak)
	r.text("used_memory_peak_perc", percent(m.used, m.peak))
	cached := min(max(r.srv.storeBytes().cached, 0), m.used)
	r.int("used_memory_overhead", m.used-cached)
	r.int("used_memory_startup", m.startup)
	r.int("used_memory_dataset", cached)
	r.text("used_memory_dataset_perc", percent(cached, max(m.used-m.startup, cached)))
	r.int("allocator_allocated", m.heap)
	r.int("allocator_active", m.used)
	r.int("allocator_resident", m.used+m.heapFree)
	r.bytes("total_system_memory", total)
	r.int("used_memory_vm_eval", 0)
	r.bytes("used_memory_lua", 0)
	scripts, scriptBytes := r.srv.opt.Scripts.Cached()
	r.int("used_memory_scripts_eval", int64(scriptBytes))
	r.int("number_of_cached_scripts", int64(scripts))
	libraries, libraryBytes := r.srv.opt.Scripts.Libraries().All(), 0
	for _, lib := range libraries {
		libraryBytes += len(lib.Source)
	}
	r.int("number_of_functions", countFunctions(libraries))
	r.int("number_of_libraries", int64(len(libraries)))
	r.int("used_memory_vm_functions", 0)
	r.bytes("used_memory_vm_total", 0)
	r.int("used_memory_functions", int64(libraryBytes))
	r.bytes("used_memory_scripts", int64(scriptBytes+libraryBytes))
	bound := r.srv.live.Load().Bound
	r.bytes("maxmemory", bound.Bytes)
	r.text("maxmemory_policy", cmp.Or(bound.Policy, "noeviction"))
	r.int("maxmemory_data", r.srv.node.DataBytes()) // what maxmemory bounds
	r.float("allocator_frag_ratio", ratio(m.used, m.heap), 2)
	r.int("allocator_frag_bytes", m.used-m.heap)
	r.float("allocator_rss_ratio", ratio(m.used+m.heapFree, m.used), 2)
	r.int("allocator_rss_bytes", m.heapFree)
	r.float("rss_overhead_ratio", ratio(m.resident, m.used+m.heapFree), 2)
	r.int("rss_overhead_bytes", m.resident-m.used-m.heapFree)
	r.float("mem_fragmentation_ratio", ratio(m.resident, m.used), 2)
	r.int("mem_fragmentation_bytes", m.resident-m.used)
	r.int("mem_not_counted_for_evict", 0)
	r.int("mem_replication_backlog", 0)
	r.int("mem_total_replication_buffers", 0)
	r.int("mem_clients_slaves", 0)
	r.int("mem_clients_normal", r.srv.clientFigures().memory)
	r.int("mem_cluster_links", 0)
	r.int("mem_aof_buffer", 0)
	r.text("mem_allocator", "go")
	r.int("active_defrag_running", 0)
	r.int("lazyfree_pending_objects", 0)
	r.int("lazyfreed_objects", 0)
}

func percent(part, whole int64) string { return fmt.Sprintf("%.2f%%", 100*ratio(part, whole)) }

func ratio(part, whole int64) float64 {
	if whole == 0 {
		return 0
	}
	return float64(part) / float64(whole)
}

// persistence describes the store's log in the fields of Redis's append-only file. It is always on, and there are no snapshots.
func (r *infoReport) persistence() {
	r.int("loading", 0)
	r.int("async_loading", 0)
	r.int("current_cow_peak", 0)
	r.int("current_cow_size", 0)
	r.int("current_cow_size_age", 0)
	r.text("current_fork_perc", "0.00")
	r.int("current_save_keys_processed", 0)
	r.int("current_save_keys_total", 0)
	r.int("rdb_changes_since_last_save", 0)
	r.int("rdb_bgsave_in_progress", 0)
	r.int("rdb_last_save_time", r.srv.start.Unix())
	r.text("rdb_last_bgsave_status", "ok")
	r.int("rdb_last_bgsave_time_sec", -1)
	r.int("rdb_current_bgsave_time_sec", -1)
	r.int("rdb_saves", 0)
	r.int("rdb_last_cow_size", 0)
	r.int("rdb_last_load_keys_expired", 0)
	r.int("rdb_last_load_keys_loaded", 0)
	r.int("aof_enabled", 1)
	r.int("aof_rewrite_in_progress", 0)
	r.int("aof_rewrite_scheduled", 0)
	r.int("aof_last_rewrite_time_sec", -1)
	r.int("aof_current_rewrite_time_sec", -1)
	r.text("aof_last_bgrewrite_status", "ok")
	r.int("aof_rewrites", 0)
	r.int("aof_rewrites_consecutive_failures", 0)
	r.text("aof_last_write_status", r.writeStatus())
	r.int("aof_last_cow_size", 0)
	r.int("module_fork_in_progress", 0)
	r.int("module_fork_last_cow_size", 0)
	if size := r.srv.storeBytes().log; size >= 0 {
		r.int("aof_current_size", size)
	}
}

// writeStatus returns err while the store accepts no writes.
func (r *infoReport) writeStatus() string {
	if writable := r.srv.opt.Writable; writable != nil && writable() != nil {
		return "err"
	}
	return "ok"
}

func (r *infoReport) stats() {
	s := r.srv
	t := &s.totals
	run := s.runTotals().since(s.admin.reset.Load())
	rate := s.admin.rates.figures()
	r.int("total_connections_received", t.connections.Load())
	r.int("total_commands_processed", t.commands.Load())
	r.int("instantaneous_ops_per_sec", int64(rate.commands))
	r.int("total_net_input_bytes", run.in)
	r.int("total_net_output_bytes", run.out)
	r.int("total_net_repl_input_bytes", 0)
	r.int("total_net_repl_output_bytes", 0)
	r.float("instantaneous_input_kbps", rate.bytesIn/1024, 2)
	r.float("instantaneous_output_kbps", rate.bytesOut/1024, 2)
	r.text("instantaneous_input_repl_kbps", "0.00")
	r.text("instantaneous_output_repl_kbps", "0.00")
	r.int("rejected_connections", t.rejected.Load())
	r.int("sync_full", 0)
	r.int("sync_partial_ok", 0)
	r.int("sync_partial_err", 0)
	r.int("expired_keys", run.expired)
	r.text("expired_stale_perc", "0.00")
	r.int("expired_time_cap_reached_count", 0)
	r.int("evicted_keys", run.evicted)
	r.int("evicted_clients", 0)
	r.int("total_eviction_exceeded_time", 0)
	r.int("current_eviction_exceeded_time", 0)
	r.int("keyspace_hits", t.hits.Load())
	r.int("keyspace_misses", t.misses.Load())
	r.int("pubsub_channels", int64(s.hub.active(pubsub.Channel)))
	r.int("pubsub_patterns", int64(s.hub.active(pubsub.Pattern)))
	r.int("pubsubshard_channels", int64(s.hub.active(pubsub.Shard)))
	r.int("latest_fork_usec", 0)
	r.int("total_forks", 0)
	r.int("migrate_cached_sockets", 0)
	r.int("slave_expires_tracked_keys", 0)
	r.int("active_defrag_hits", 0)
	r.int("active_defrag_misses", 0)
	r.int("active_defrag_key_hits", 0)
	r.int("active_defrag_key_misses", 0)
	r.int("total_active_defrag_time", 0)
	r.int("current_active_defrag_time", 0)
	keys, items, prefixes := s.tracker.figures()
	r.int("tracking_total_keys", keys)
	r.int("tracking_total_items", items)
	r.int("tracking_total_prefixes", prefixes)
	r.int("unexpected_error_replies", 0)
	r.int("total_error_replies", t.errors.Load())
	r.int("dump_payload_sanitizations", 0)
	r.int("io_threaded_reads_processed", 0)
	r.int("io_threaded_writes_processed", 0)
	r.int("reply_buffer_shrinks", 0)
	r.int("reply_buffer_expands", 0)
}

func (r *infoReport) commandStats() {
	for _, e := range r.srv.table.all {
		st := &e.stats
		calls, rejected := st.calls.Load(), st.rejected.Load()
		if calls == 0 && rejected == 0 {
			continue
		}
		usec := st.nanos.Load() / 1000
		r.text("cmdstat_"+e.cmd.Name, fmt.Sprintf("calls=%d,usec=%d,usec_per_call=%.2f,rejected_calls=%d,failed_calls=%d",
			calls, usec, ratio(usec, calls), rejected, st.failed.Load()))
	}
}

func (r *infoReport) errorStats() {
	for _, e := range r.srv.admin.errors.all() {
		r.text("errorstat_"+e.code, "count="+strconv.FormatInt(e.count, 10))
	}
}

// latencyStats shows percentiles as powers of two, since latencies are counted in such buckets.
func (r *infoReport) latencyStats() {
	for _, e := range r.srv.table.all {
		h := e.stats.histogram()
		if h.total == 0 {
			continue
		}
		r.text("latency_percentiles_usec_"+e.cmd.Name, fmt.Sprintf("p50=%.3f,p99=%.3f,p99.9=%.3f",
			h.percentile(50), h.percentile(99), h.percentile(99.9)))
	}
}
