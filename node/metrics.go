package node

import (
	"cmp"
	"context"
	"maps"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/clock/hlc"
	"github.com/rondokv/rondo/cluster/keyspace/conflict"
	"github.com/rondokv/rondo/cluster/maintain"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/server"
)

// figure is one number for /metrics or INFO. In /metrics it is a counter if its name ends in _total, and a gauge otherwise.
type figure struct {
	name, help string
	value      float64
	labels     prometheus.Labels
}

func figureOf[N int | int64 | uint32 | uint64 | float64](name, help string, value N) figure {
	return figure{name: name, help: help, value: float64(value)}
}

// with returns the figure with one more label.
func (f figure) with(label, value string) figure {
	labels := prometheus.Labels{label: value}
	maps.Copy(labels, f.labels)
	f.labels = labels
	return f
}

// collector exports figures to /metrics, with a prefix and a suffix around each name.
type collector struct {
	prefix, suffix string
	figures        func() []figure
}

// Describe implements prometheus.Collector. It describes nothing, because the set of figures varies and some are costly to gather.
func (collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c collector) Collect(to chan<- prometheus.Metric) {
	for _, f := range c.figures() {
		name, kind := c.prefix+f.name+c.suffix, prometheus.GaugeValue
		if strings.HasSuffix(name, "_total") {
			kind = prometheus.CounterValue
		}
		to <- prometheus.MustNewConstMetric(prometheus.NewDesc(name, f.help, nil, f.labels), kind, f.value)
	}
}

// collectors returns the node's part of /metrics.
func (n *Node) collectors(memoryLimit int64) []prometheus.Collector {
	all := []prometheus.Collector{
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		collector{"rondo_", "", n.ownFigures},
		collector{"rondo_", "", n.countFigures},
		collector{"rondo_store_", "", func() []figure { return storeFigures(n.store.Metrics()) }},
		collector{"rondo_tier_", "", func() []figure { return tierFigures(n.store) }},
		collector{"rondo_capacity_", "", func() []figure { return adviceFigures(n.api.Advice(context.Background())) }},
		collector{"rondo_memory_", "", func() []figure { return memoryFigures(n.store.Metrics(), memoryLimit) }},
		collector{"rondo_clock_", "", func() []figure { return clockFigures(n.core.Times()) }},
		collector{"rondo_cores_", "", coresFigures},
		collector{"rondo_certificate_", "", n.expiry.figures},
		collector{"rondo_audit_", "", func() []figure { return auditFigures(n.core.Repairer().Auditor().Status()) }},
		collector{"rondo_scrub_", "", func() []figure { return scrubFigures(n.core.Scrubber().Status()) }},
		collector{"rondo_conflict_", "", func() []figure { return conflictFigures(n.conflicts) }},
		collector{"rondo_outbox_", "", n.outboxMetrics},
	}
	if m := n.members; m != nil {
		all = append(all, collector{"rondo_core_", "_total", func() []figure { return coreFigures(m.Core(), m.Core().Stats()) }},
			collector{"rondo_", "", m.memberFigures}, collector{"rondo_", "", m.linkFigures}, collector{"rondo_", "", m.movesFigures})
	}
	return all
}

// ownFigures returns which build this node runs, and how many keys it stores.
func (n *Node) ownFigures() []figure {
	id, _, _ := n.store.Identity()
	build := figureOf("build_info", "Always 1. The labels name this node and its build.", 1)
	build.labels = prometheus.Labels{
		"node": member.HexID(id), "name": n.description.Name,
		"version": n.version, "commit": server.BuiltFrom().Commit, "go_version": runtime.Version(),
	}
	var keys int64
	for _, db := range n.core.Keyspace().Databases() {
		keys += db.Keys
	}
	backups := n.backups.Figures()
	return []figure{build, figureOf("keys", "Keys of which this node stores a replica, in all databases.", keys),
		figureOf("partitions_closed", "Partitions that this node cannot open.", n.core.ClosedPartitions()),
		figureOf("partitions_closed_without_quorum", "Partitions that this node cannot open, and that other nodes cannot serve at QUORUM.", n.api.ClosedWithoutQuorum(n.core)),
		figureOf("goroutines", "Goroutines of the process.", runtime.NumGoroutine()),
		figureOf("backup_last_success_timestamp_seconds", "When the last backup finished, in Unix time; 0 before the first backup.", backups.LastSuccess),
		figureOf("backup_last_failed", "1 if a backup has failed since the last successful backup.", b2i(backups.LastFailed)),
		figureOf("backup_failures_total", "Failed backups that this node has led or taken part in.", backups.Failures),
		figureOf("backup_configured", "1 if backup.to is set.", b2i(backups.Configured))}
}

// countFigures returns what the counts of keys lack.
func (n *Node) countFigures() []figure {
	c := n.core.Counting()
	return []figure{
		figureOf("keys_estimated", "1 while this node's counts of keys lack deferred writes, or keys that it is still counting.", b2i(c.Estimated)),
		figureOf("deferred_writes", "Overwrites that are stored, but whose old values were not read yet.", c.Deferred),
		figureOf("deferred_writes_limit", "Number of deferred writes from which overwrites wait for the disk.", c.DeferredLimit),
	}
}

func clockFigures(t hlc.Times) []figure {
	return []figure{
		figureOf("offset_seconds", "How far this machine's clock is ahead of the cluster's time; negative if it is behind.", float64(t.WallAhead())/1000),
		figureOf("corrections_left", "How often the cluster's time can still be set back by more than 0.5 s.", t.EraID.Left()),
		figureOf("confirmed", "1 if a majority of the members has confirmed this node's time.", b2i(t.Confirmed)),
	}
}

// infoLines returns figures as INFO shows them, with a prefix before each name.
func infoLines(prefix string, figures []figure) (lines []server.Figure) {
	for _, f := range figures {
		lines = append(lines, server.Figure{Name: prefix + f.name, Value: strconv.FormatFloat(f.value, 'f', -1, 64)})
	}
	return lines
}

func storeFigures(m engine.Metrics) []figure {
	return []figure{
		figureOf("row_cache_hits_total", "Reads that the row cache answered.", m.RowCache.Hits),
		figureOf("row_cache_misses_total", "Reads that the row cache could not answer.", m.RowCache.Misses),
		figureOf("unlocked_disk_reads_total", "Reads that waited for the disk before their partition was locked.", m.Warmed),
		figureOf("locked_disk_reads_total", "Reads that waited for the disk while their partition was locked.", m.LockedMisses),
		figureOf("disk_queued_ratio", "Share of about the last 30 s in which the reads of commands waited in the disk's queue.", m.DiskQueued),
		figureOf("key_read_bytes_total", "Bytes that reads by key fetched from table files, including files in the page cache.", m.KeyReadBytes),
		figureOf("row_cache_bytes", "Bytes of rows in the row cache.", m.RowCache.Bytes),
		figureOf("row_cache_entries", "Rows in the row cache.", m.RowCache.Entries),
		figureOf("block_cache_hits_total", "Blocks found in the block cache.", m.BlockCacheHits),
		figureOf("block_cache_misses_total", "Blocks read from files.", m.BlockCacheMisses),
		figureOf("block_cache_bytes", "Bytes in the block cache.", m.BlockCacheBytes),
		figureOf("table_index_bytes", "Memory for the filters and indexes of tables.", m.TableIndexBytes),
		figureOf("lacking_filter_bytes", "Filters of tables that do not fit into memory. New and absent keys then cost disk reads.", m.LackingFilterBytes),
		figureOf("applies_total", "Batches of rows stored.", m.Applies),
		figureOf("applied_bytes_total", "Bytes of the batches stored.", m.BytesIn),
		figureOf("write_buffer_bytes", "Memory for the latest writes, before they are sorted.", m.WriteBufferBytes),
		figureOf("memtable_bytes", "Bytes in memory tables.", m.MemTableBytes),
		figureOf("l0_sublevels", "Sublevels of level 0: how far compactions are behind.", m.L0Sublevels),
		figureOf("tables", "Table files.", m.Tables),
		figureOf("table_bytes", "Bytes of table files, local or remote.", m.TableBytes),
		figureOf("journal_bytes", "Bytes of the table files that hold the journal of changes. It grows while repairs cannot purge.", m.JournalBytes),
		figureOf("compactions_total", "Compactions done.", m.Compactions),
		figureOf("flushes_total", "Memory tables written out.", m.Flushes),
		figureOf("compaction_debt_bytes", "Bytes that compactions still have to rewrite.", m.CompactionDebtBytes),
		figureOf("write_amplification", "Bytes written to files for each byte stored.", m.WriteAmp),
		figureOf("read_amplification", "Files that a read may have to look into.", m.ReadAmp),
		figureOf("wal_bytes", "Bytes of live logs.", m.WALBytes),
		figureOf("wal_written_bytes_total", "Bytes written to logs.", m.WALBytesWritten),
		figureOf("syncs_total", "Syncs of the log.", m.Syncs),
		figureOf("sync_seconds_total", "Time spent in syncs of the log.", m.SyncTime.Seconds()),
		figureOf("sync_longest_seconds", "Longest sync of the log.", m.MaxSync.Seconds()),
		figureOf("disk_bytes", "Bytes of all local files of the store.", m.DiskBytes),
		figureOf("disk_free_bytes", "Bytes free on the file system.", m.DiskFreeBytes),
		figureOf("disk_reserve_bytes", "Free bytes below which writes are refused.", m.DiskReserve),
		figureOf("disk_full", "1 while writes are refused for want of room.", b2i(m.DiskFull)),
		figureOf("refused_writes_total", "Writes refused for want of room.", m.Refused),
		figureOf("quarantined_rows_total", "Reads of rows whose bytes were damaged.", m.QuarantinedRows),
		figureOf("damaged_blocks_total", "Blocks found damaged.", m.DamagedBlocks),
		figureOf("failed", "1 after a failed write or sync: the store takes nothing more.", b2i(m.Failed)),
	}
}

// scrubFigures returns what scrubs have found.
func scrubFigures(s maintain.Scrub) []figure {
	return []figure{
		figureOf("running", "1 while this node compares its files with their checksums.", b2i(s.Running)),
		figureOf("passes_total", "How often this node has compared all its files with their checksums.", s.Passes),
		figureOf("found_total", "Damaged places that were found, some perhaps more than once.", s.Found),
		figureOf("replaced_total", "Parts of partitions whose damaged rows were fetched from other nodes.", s.Healed),
		figureOf("damaged", "Damaged places whose rows no other node can send now.", s.Damaged),
		figureOf("partitions_fetched", "Partitions with damaged rows that are being fetched from other nodes.", s.Lost),
	}
}

func auditFigures(a maintain.Audit) []figure {
	return []figure{
		figureOf("partitions_left", "Partitions that this node has yet to compare, to count, or to clear of old tombstones.", a.Left),
		figureOf("partitions_unaudited", "Partitions of this node that purge nothing until their audit ends.", a.Unaudited),
		figureOf("passes_total", "Complete audits of this node's partitions.", a.Passes),
		figureOf("incomplete_total", "Audits that this node has conducted without a replica, or has given up.", a.Incomplete),
		figureOf("bytes_total", "Bytes of rows that this node has read for the audits that it conducts.", a.Bytes),
		figureOf("keys_repaired_total", "Keys that audits have updated on this node, including writes that were on their way.", a.Repaired),
		figureOf("keys_lost_total", "Repaired keys that this node must have had before.", a.Lost),
		figureOf("wrong_counts_total", "Slots in which audits have found wrong counts of keys.", a.WrongCounts),
	}
}

// adviceFigures returns the advice, for autoscalers. It leaves out unknown figures.
func adviceFigures(p adminapi.Advice) []figure {
	members := 0
	for i := range p.Facts.Members {
		members += b2i(!p.Facts.Members[i].Leaving)
	}
	if members == 0 {
		return nil
	}
	all := []figure{
		figureOf("nodes_wanted", "Number of nodes that the cluster should have, by this node's advice.", p.Advice.Wanted),
		figureOf("nodes", "Number of members, without the nodes that are leaving.", members),
	}
	for resource, left := range map[string]*float64{"disk": p.Advice.DiskHeadroom, "cpu": p.Advice.CPUHeadroom} {
		if left != nil {
			const help = "Free share of the fullest disk or of the busiest CPU after the worst loss of a node or rack. Below 0, the load would not fit."
			all = append(all, figureOf("headroom_ratio", help, *left).with("resource", resource))
		}
	}
	return all
}

// startFigures returns what the start found out about the previous stop.
func startFigures(store *engine.Store) []server.Figure {
	r := store.Recovery()
	stop := "unclean"
	switch {
	case r.Fresh:
		stop = "none"
	case store.WasClean():
		stop = "clean"
	}
	return []server.Figure{
		{Name: "store_last_stop", Value: stop},
		{Name: "store_torn_tail", Value: strconv.FormatBool(r.TornTail)},
		{Name: "store_lost_rows_accepted", Value: strconv.FormatBool(r.TruncatedLog || r.DamagedLog || r.LostRows)},
	}
}

func b2i(b bool) int {
	if b {
		return 1
	}
	return 0
}

// coreFigures returns the core's counters.
func coreFigures(n *cluster.Node, s cluster.Stats) []figure {
	load := n.Overload()
	return []figure{
		figureOf("operations", "Operations begun on this node, those that peers forwarded among them.", s.Operations),
		figureOf("passed", "Operations handed to the node where they belong.", s.Passed),
		figureOf("unavailable", "Operations refused because too few replicas were reachable: nothing was stored.", s.Unavailable),
		figureOf("timeouts", "Operations whose outcome was not known by their deadline.", s.Timeouts),
		figureOf("lost", "Operations of those timeouts that ended before their deadline: too many replicas had failed or refused.", s.Lost),
		figureOf("overloaded", "Tries of operations that were refused because too much was under way. The client's node tries again, for up to a minute.", s.Overloaded),
		figureOf("crowded", "Tries of operations that were refused because the queue to a node was full. The client's node tries again, for up to a minute.", load.Crowded),
		figureOf("expired_requests", "Requests of other nodes that came when nobody waited for them any more.", load.Expired),
		figureOf("differing", "Reads that found replicas apart.", s.Differing),
		figureOf("write_backs", "Answers that waited until a quorum held what they show.", s.WriteBacks),
		figureOf("speculations", "Reads that asked more replicas because one was late.", s.Speculations),
		figureOf("speculations_over_budget", "Reads that did not, for the budget was spent.", s.OverBudget),
		figureOf("late_peers", "Times that the answers of a peer were overdue, so that this node went around it.", n.Lateness()),
		figureOf("read_repairs", "Stale replicas that were sent rows.", s.Repairs),
		figureOf("conflicts", "Concurrent writes that a merge let go of.", s.Conflicts),
		figureOf("hints_stored", "Rows taken to keep for other nodes.", s.HintsStored),
		figureOf("hints_lost", "Rows that could not be kept for other nodes.", s.HintsLost),
		figureOf("hints_replayed", "Hints that came home.", s.HintsReplayed),
		figureOf("hints_dropped", "Rows not kept for other nodes: past hints.window or hints.max-bytes.", s.HintsDropped),
		figureOf("hints_refused", "Writes refused at hints.max-bytes, for they count on a hint.", s.HintsRefused),
		figureOf("refused", "Requests of peers that were refused: drift, epoch, not a replica, unreadable.", s.Refused),
		figureOf("fenced", "Requests of peers of an epoch that the partition's stage does not allow.", s.Fenced),
		figureOf("moved_in_rows", "Rows copied from the nodes that held a partition before.", s.MovedIn),
		figureOf("moved_out_rows", "Rows that other nodes copied, or that were handed over to them.", s.MovedOut),
		figureOf("moved_in_bytes", "Bytes of rows copied from the nodes that held a partition before.", s.MovedBytesIn),
		figureOf("moved_out_bytes", "Bytes of rows that other nodes copied, or that were handed over to them.", s.MovedBytesOut),
		figureOf("corrupt", "Rows that could not be merged or read.", s.Corrupt),
		figureOf("repairs", "Partitions whose replicas this node has compared and brought level.", s.Rounds),
		figureOf("repairs_complete", "Repairs that reached all the nodes that a purge needs.", s.RoundsForgot),
		figureOf("repairs_given_up", "Repairs that could not go on.", s.RoundsGivenUp),
		figureOf("journal_entries_read", "Journal entries that repairs and moves have read.", s.JournalRead),
		figureOf("forgotten", "Dead rows removed after repairs.", s.Forgotten),
		figureOf("outdated", "Rows of other nodes refused, for they were sent before a repair had ended.", s.Outdated),
		figureOf("ballots", "Ballots that this node has taken to lead the transactions of a partition.", s.Ballots),
		figureOf("commits", "Transactions that this node has committed as the leader. A batch counts once.", s.Commits),
		figureOf("batched", "Operations that ran in a batch with other operations.", s.Batched),
		figureOf("lock_waits", "Transactions that had to wait for the keys of another transaction.", s.LockWaits),
		figureOf("diverted", "Plain operations that had to run as transactions.", s.Diverted),
		figureOf("spans", "Transactions over several slots that this node has coordinated. A batch counts once.", s.Spans),
		figureOf("span_retries", "Further attempts of transactions over several slots, after a conflict or a failure.", s.SpanRetries),
	}
}

// partitionFigures returns the gauges of the partitions.
func partitionFigures(s cluster.Stats) []figure {
	return []figure{
		figureOf("partitions_apart", "Partitions with a replica that lacks rows of which this node keeps no hint.", s.Apart),
		figureOf("oldest_transaction_seconds", "Age of the oldest unfinished transaction in this node's registers; 0 if there is none.", s.OldestEntry.Seconds()),
	}
}

// replicationInfo returns the core's counters and the progress of moves, for INFO.
func (m *membership) replicationInfo() []server.Figure {
	core, hints := m.Core(), int64(0)
	for _, bytes := range core.HintBytes() {
		hints += bytes
	}
	stats := core.Stats()
	return slices.Concat(
		infoLines("", append(coreFigures(core, stats), figureOf("hint_bytes", "", hints))),
		infoLines("", partitionFigures(stats)),
		[]server.Figure{{Name: "ring_stage_name", Value: m.View().Document.Stage.String()}},
		infoLines("", m.movesFigures()))
}

// movesFigures returns the figures of the ring, and of this node's progress with partitions that move.
func (m *membership) movesFigures() []figure {
	c, moves := m.View(), m.Core().Mover().Status()
	return []figure{
		figureOf("ring_stage", "Stage of the ring: 0 stable, 1 copying, 2 reading.", int(c.Document.Stage)),
		figureOf("ring_moving_partitions", "Partitions whose nodes change.", len(c.Document.Moving)),
		figureOf("moves_partitions_done", "Partitions that this node has copied or cleared in this epoch.", moves.Done),
		figureOf("moves_partitions_left", "Partitions that this node has still to copy or to clear.", moves.Left),
		figureOf("moves_bytes_done", "Bytes that this node has copied or cleared in this epoch.", moves.BytesDone),
		figureOf("moves_bytes_left", "Bytes that this node has still to copy or to clear, estimated.", moves.BytesLeft),
		figureOf("moves_bytes_per_second", "Bytes a second that this node copies or clears, lately.", moves.Rate),
		figureOf("moves_idle_seconds", "How long this node has copied and cleared nothing during a change of the ring.", moves.Idle(time.Now()).Seconds()),
		figureOf("moves_eta_seconds", "How long the rest takes at that rate; -1: not known.", adminapi.ETASeconds(moves)),
	}
}

// memberFigures returns what this node knows of the members.
func (m *membership) memberFigures() []figure {
	v, core := m.Gossip().View(), m.Core()
	drifts, hints := core.Drifts(), core.HintBytes()
	all := partitionFigures(core.Stats())
	states := map[string]int{}
	for _, d := range m.View().Document.Members {
		id, state := object.NodeID(d.ID), "unknown"
		if known, ok := v.Get(id); ok {
			state = known.State.String()
		}
		states[state]++
		// Every node reports the sick members, because a sick node may not answer a scrape.
		if s := m.Gossip().Sickness(id); s.Sick() || id == m.Self() {
			sick := figureOf("member_sick", "1 while a member is sick, so that the other nodes avoid it.", b2i(s.Sick()))
			all = append(all, ofNode(id, sick.with("name", cmp.Or(m.AddressesOf(&d, v).Name, member.HexID(id))).with("cause", s.String()))...)
		}
		if id != m.Self() {
			all = append(all, ofNode(id,
				figureOf("clock_refused_messages_total", "Messages of a node that were refused because its clock is too far ahead.", drifts[id].Messages),
				figureOf("clock_refused_ahead_seconds", "How far ahead the clock was in the last message of a node that was refused.", drifts[id].Ahead.Seconds()),
				figureOf("hint_bytes", "Bytes of hints kept for a node, keys and rows.", hints[id]),
			)...)
		}
	}
	for _, state := range []string{gossip.Alive.String(), gossip.Suspect.String(), gossip.Dead.String(), gossip.Left.String(), "unknown"} {
		all = append(all, figureOf("gossip_members", "Members of the ring by what this node makes of them.", states[state]).with("state", state))
	}
	return all
}

// linkFigures returns the figures of the links to other nodes.
func (m *membership) linkFigures() (all []figure) {
	dropped := func(reason string, n uint64) figure {
		return figureOf("link_dropped_messages_total", "Messages to a node that were dropped before they were written.", n).with("reason", reason)
	}
	for _, s := range m.Links().Stats() {
		all = append(all, ofNode(s.ID,
			figureOf("link_up", "1 while the link to a node works in both directions.", b2i(s.Up)),
			figureOf("link_latency_seconds", "Round trip of pings over the link, averaged.", s.Latency.Seconds()),
			figureOf("link_queued_bytes", "Bytes that wait to be written to a node.", s.Queued),
			figureOf("link_sent_messages_total", "Messages taken for writing to a node.", s.Sent),
			figureOf("link_received_messages_total", "Messages of a node.", s.Received),
			dropped("no-link", s.DroppedNoLink),
			dropped("full", s.DroppedFull),
			dropped("too-long", s.DroppedLong),
			dropped("expired", s.Expired),
			figureOf("link_lost_messages_total", "Messages that waited or were being written when a connection broke.", s.Lost),
			figureOf("link_connects_total", "Connections made to a node.", s.Connects),
			figureOf("link_failures_total", "Connections to a node that failed or broke.", s.Failures),
		)...)
	}
	for why, n := range m.Links().Refused() {
		all = append(all, figureOf("peer_refused_total", "Connections of peers that were refused.", n).with("reason", why.String()))
	}
	return all
}

// ofNode labels figures with the node that they are about.
func ofNode(id object.NodeID, figures ...figure) []figure {
	for i, f := range figures {
		figures[i] = f.with("node", member.HexID(id))
	}
	return figures
}

// conflictFigures returns the conflicts of each keyspace.
func conflictFigures(m *conflict.Monitor) (all []figure) {
	for _, c := range m.Counts() {
		all = append(all,
			figureOf("discarded_writes_total", "Writes that last-write-wins discarded on this node. Each replica may count the same write.", c.Discarded).with("keyspace", c.Keyspace),
			figureOf("sibling_writes_total", "Writes and merges that left a key with more than one sibling on this node.", c.Siblings).with("keyspace", c.Keyspace))
	}
	return all
}
