package catalog

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/test/testseed"
)

// extend appends to the record a, as ACL SETUSER builds on the old user.
func (m *member) extend(text string) error {
	return m.Change(Libraries, func(seen *Snapshot) (Edit, error) {
		old, _ := seen.Get(Libraries, "a")
		runtime.Gosched() // lets other writers in between the read and the write
		return put("a", old+text), nil
	})
}

// extendAtOnce lets all members extend one record, and expects each acknowledged text in it exactly once.
func (n *network) extendAtOnce(each int) (acknowledged int) {
	var writers sync.WaitGroup
	texts := make(chan string, each*len(n.nodes))
	for _, m := range n.nodes {
		writers.Go(func() {
			for i := range each {
				text := fmt.Sprintf("(%d.%d)", m.id, i)
				err := m.extend(text)
				if err == nil {
					texts <- text
				}
			}
		})
	}
	writers.Wait()
	close(texts)
	n.lose = nil
	n.nodes[1].Refresh()
	for text := range texts {
		acknowledged++
		if got := n.nodes[1].String(); strings.Count(got, text) != 1 {
			n.t.Fatalf("%s was acknowledged, and the record is %s", text, got)
		}
	}
	return acknowledged
}

func TestConcurrentChangesOfOneNameAllStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if got := newNetwork(t, 5).extendAtOnce(20); got != 100 {
			t.Errorf("%d of 100 changes were acknowledged", got)
		}
	})
}

func TestAcknowledgedChangesSurviveLostMessagesAndWrongClocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		acknowledged := 0
		for seed := range testseed.Range(50) {
			r := rand.New(rand.NewPCG(seed, 0))
			n := newNetwork(t, 3+r.IntN(3))
			for id := range ring.NodeID(len(n.nodes)) {
				n.nodes[id+1].clock = r.Int64N(int64(time.Hour))
			}
			n.lose = func(_, _ ring.NodeID, _ []byte) bool { return r.IntN(15) == 0 }
			acknowledged += n.extendAtOnce(4)
		}
		if acknowledged == 0 {
			t.Error("no change was acknowledged")
		}
	})
}

// strand makes a change that only its own node stores, and cuts that node off.
func (m *member) strand(text string) {
	m.net.t.Helper()
	m.net.lose = func(_, _ ring.NodeID, message []byte) bool { return message[0] == messageTransfer }
	wantShort(m.net.t, m.extend(text), QuorumError{Have: 1, Need: 2, Of: 3, Stored: true})
	m.net.lose = nil
	m.net.split(m.id)
}

func TestTimedOutChangeOfFastClockReplacesNoLaterChange(t *testing.T) {
	synctest.Test(t, testTimedOutChangeOfFastClockReplacesNoLaterChange)
}

func testTimedOutChangeOfFastClockReplacesNoLaterChange(t *testing.T) {
	n := newNetwork(t, 3)
	n.nodes[1].clock = int64(time.Hour)
	n.nodes[1].strand("stale")
	n.nodes[2].restart()
	n.nodes[3].restart()
	n.nodes[2].mustEdit(put("a", "acknowledged"))
	n.split()
	n.nodes[1].Refresh()
	n.nodes[1].want("a:acknowledged")
}

func TestConfirmedRecordStays(t *testing.T) { synctest.Test(t, testConfirmedRecordStays) }

func testConfirmedRecordStays(t *testing.T) {
	n := newNetwork(t, 3)
	n.nodes[1].strand("repeated")
	n.nodes[2].strand("stale")
	n.nodes[1].mustEdit(Edit{Confirm: []string{"a"}})
	n.split()
	n.nodes[2].Refresh()
	n.nodes[2].want("a:repeated")
}

func TestWriterThatHangsLosesItsTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, 3)
		slow := n.nodes[1]
		_, err := slow.changeInTurn(slow.Replicator, func(*Snapshot) (Edits, error) {
			n.nodes[2].mustEdit(put("a", "fast"))
			return Edits{Libraries: put("a", "slow")}, nil
		})
		wantShort(t, err, QuorumError{Need: 2, Of: 3, Stored: true})
		slow.want("a:fast")
	})
}

func TestRevokeWithoutMajority(t *testing.T) { synctest.Test(t, testRevokeWithoutMajority) }

func testRevokeWithoutMajority(t *testing.T) {
	n := newNetwork(t, 5)
	n.nodes[1].mustEdit(put("a", "1"))
	n.split(1, 2)
	err := n.nodes[1].Revoke(func(*Snapshot) (Edits, error) { return Edits{Libraries: {Delete: []string{"a"}}}, nil })
	wantShort(t, err, QuorumError{Have: 2, Need: 3, Of: 5, Stored: true})
	n.nodes[2].want("")
	n.split()
	n.nodes[3].Refresh()
	n.nodes[3].want("")
}

func TestPurge(t *testing.T) { synctest.Test(t, testPurge) }

func testPurge(t *testing.T) {
	n := newNetwork(t, 3)
	writer, other := n.nodes[1], n.nodes[3]
	writer.MarkDeleted(Libraries, "gone", func(*Snapshot) []string { return []string{"7"} })
	writer.mustEdit(Edit{Put: map[string]string{"0": "old", "tombstone": "old", "kept": "1"}})
	oldDisk := other.disk
	many := Edit{Delete: []string{"tombstone"}, Put: map[string]string{}}
	for i := range 2 * purgeAbove {
		many.Put[strconv.Itoa(i)] = "gone"
	}
	n.split(3)
	writer.mustEdit(many)
	if len(writer.Snapshot().records) < len(many.Put) {
		t.Fatal("purged while a member is down")
	}
	n.split()

	err := errors.Join(putEverywhere(writer, "other kinds"), writer.extend("1"))
	if got := len(writer.Snapshot().records); err != nil || got != 6 {
		t.Errorf("%d records, %v", got, err)
	}
	other.disk = oldDisk
	other.restart()
	other.Refresh()
	for _, m := range n.nodes {
		m.want("7:gone a:1 kept:1")
	}
}
