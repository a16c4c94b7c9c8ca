package adminapi

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
)

// ReaderState says whether a node stores records for a reader of its outbox.
type ReaderState string

// The states of a reader.
const (
	ReaderOff ReaderState = "off"
	ReaderOn  ReaderState = "on"
)

// ArchiveReader is the reader of the continuous backup.
const ArchiveReader = "archive"

// ReaderName returns the manual's name of a reader.
func ReaderName(reader string) string {
	if reader == ArchiveReader {
		return "continuous backup"
	}
	return reader
}

// Outbox is a sample of the records that a node holds for one reader.
type Outbox struct {
	Reader    string      `json:"reader"` // feed or archive
	State     ReaderState `json:"state"`
	Records   int64       `json:"records"` // including copies for other nodes
	Bytes     int64       `json:"bytes"`
	MaxBytes  int64       `json:"max_bytes"`
	Full      bool        `json:"full"`
	LagMs     int64       `json:"lag_ms"`            // the age of the oldest record that this node has yet to deliver
	Delivered int64       `json:"delivered"`         // records since the node's start
	Failure   string      `json:"failure,omitempty"` // the latest error of a delivery, while the outbox lags or is full, or uploads fail

	// Of the archive: new writes cannot be restored until the next backup.
	RangeMissing bool `json:"range_missing,omitempty"`
	RangeEnded   bool `json:"range_ended,omitempty"`
	// Of the archive: the node knows of no restorable time since the continuous backup was turned on.
	RangePending bool `json:"range_pending,omitempty"`
	// Of the archive: the age of the newest time to which the whole cluster can be restored; 0 if the node knows of none.
	RestorableAgeMs int64 `json:"restorable_age_ms,omitempty"`
}

// RestorableAge returns RestorableAgeMs as a duration.
func (o Outbox) RestorableAge() time.Duration {
	return time.Duration(o.RestorableAgeMs) * time.Millisecond
}

// RestorableAge returns the least age that a member reports, since a member can only have missed news; 0 if none reports an age.
func RestorableAge(members []Member) (least time.Duration) {
	for i := range members {
		if age := members[i].Outbox(ArchiveReader).RestorableAge(); age > 0 && (least == 0 || age < least) {
			least = age
		}
	}
	return least
}

// Lag returns LagMs as a duration.
func (o Outbox) Lag() time.Duration { return time.Duration(o.LagMs) * time.Millisecond }

// Lags reports whether the lag is longer than a failover explains.
func (o Outbox) Lags() bool {
	if o.Reader == ArchiveReader { // it uploads only every few seconds
		return o.Lag() >= 45*time.Second
	}
	return o.Lag() >= 15*time.Second
}

// Outbox returns the member's sample for a reader; zero if it has sent none.
func (l *Member) Outbox(reader string) Outbox {
	if i := slices.IndexFunc(l.Outboxes, func(o Outbox) bool { return o.Reader == reader }); i >= 0 {
		return l.Outboxes[i]
	}
	return Outbox{}
}

// Readers returns the readers that any of the members has turned on, or holds records for.
func Readers(members []Member) (readers []string) {
	for i := range members {
		for _, o := range members[i].Outboxes {
			if (o.State != ReaderOff || o.Records > 0) && !slices.Contains(readers, o.Reader) {
				readers = append(readers, o.Reader)
			}
		}
	}
	return readers
}

// outboxes finds the members that make no records for a reader, or fail to deliver them.
func (j *judgement) outboxes(live []Member, reader string) {
	having := func(is func(Outbox) bool) []Member {
		return where(live, func(m *Member) bool { return is(m.Outbox(reader)) })
	}
	in := func(s ReaderState) []Member { return having(func(o Outbox) bool { return o.State == s }) }
	name := ReaderName(reader)
	if off := in(ReaderOff); len(off) > 0 && len(in(ReaderOn)) > 0 {
		j.find(Degraded, j.subject(off, "has", "have")+" the "+name+" turned off, so it misses writes.", "Turn the "+name+" on with CONFIG SET, which reaches all nodes.")
	}
	if reader == ArchiveReader {
		j.archive(having)
		return
	}
	behind := func(some []Member, text, relief string) {
		next := "Write less, or add nodes."
		if i := slices.IndexFunc(some, func(m Member) bool { return m.Outbox(reader).Failure != "" }); i >= 0 {
			text += " The latest error: " + strings.TrimSuffix(some[i].Outbox(reader).Failure, ".") + "."
			next = "Remove the cause of the " + reader + "'s error."
		}
		j.find(Degraded, text, next+relief+" Then wait for the "+reader+": "+runWait)
	}
	if some := having(func(o Outbox) bool { return o.Full }); len(some) > 0 {
		behind(some, j.subject(some, "has", "have")+" a full outbox, so writes that the "+reader+" covers are refused.", " To accept writes meanwhile, raise outbox.max-bytes.")
	} else if some := having(Outbox.Lags); len(some) > 0 {
		behind(some, j.lagText(some, reader), "")
	}
}

func (j *judgement) lagText(some []Member, reader string) string {
	var lag time.Duration
	for i := range some {
		lag = max(lag, some[i].Outbox(reader).Lag())
	}
	return fmt.Sprintf("The %s is %v behind on %s.", ReaderName(reader), lag.Round(time.Second), j.names(some))
}

// archive describes the continuous backup. It changes no verdict: clients are served, and the remedy may be a rolling restart.
func (j *judgement) archive(having func(func(Outbox) bool) []Member) {
	if len(having(func(o Outbox) bool { return o.RangeEnded })) > 0 {
		j.find(Healthy, "The restorable range has ended, so new writes cannot be restored. An automatic backup will begin a new range.", "")
	} else if len(having(func(o Outbox) bool { return o.RangeMissing })) > 0 {
		j.find(Healthy, "The continuous backup lacks its first backup of this cluster, so new writes cannot be restored. The cluster makes that backup by itself.", "")
	} else if age := RestorableAge(having(func(o Outbox) bool { return !o.RangePending })); age == 0 && len(having(func(o Outbox) bool { return o.RangePending })) > 0 {
		j.find(Healthy, "The continuous backup has no restorable time since it started, so new writes cannot be restored yet.", "")
	} else if age >= time.Minute {
		j.find(Healthy, fmt.Sprintf("The newest restorable time is %v old, because most replicas of some keys are down or fail to upload.", age.Round(time.Second)), "")
	}
	if some := having(func(o Outbox) bool { return o.Failure != "" }); len(some) > 0 {
		j.find(Healthy, j.subject(some, "fails", "fail")+" to upload the continuous backup: "+some[0].Outbox(ArchiveReader).Failure+".", "")
	}
	if some := having(Outbox.Lags); len(some) > 0 {
		j.find(Healthy, j.lagText(some, ArchiveReader)+" Check the repository of backup.to, and the nodes' logs.", "")
	}
}

// leavingOutboxes names the members that own no partitions any more, and stay for their records.
func (j *judgement) leavingOutboxes() {
	some := where(j.p.Members, func(m *Member) bool {
		return m.Leaving && slices.ContainsFunc(m.Outboxes, func(o Outbox) bool { return o.Records > 0 || o.Lags() })
	})
	if len(some) > 0 && j.p.Stage == ring.Stable.String() {
		j.find(Healthy, j.subject(some, "leaves once its outbox is", "leave once their outboxes are")+" empty.", "")
	}
}
