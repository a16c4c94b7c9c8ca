package node

import (
	"cmp"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/gossip"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/admin/adminapi"
	"github.com/rondokv/rondo/server"
)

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
		figureOf("reissues", "Writes stamped again above what hid them.", s.Reissues),
		figureOf("differing", "Reads that found replicas apart.", s.Differing),
		figureOf("write_backs", "Answers that waited until a quorum held what they show.", s.WriteBacks),
		figureOf("speculations", "Reads that asked more replicas because one was late.", s.Speculations),
		figureOf("speculations_over_budget", "Reads that did not, for the budget was spent.", s.OverBudget),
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
