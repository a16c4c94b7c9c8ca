package receipt

import (
	"bytes"
	"reflect"
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

func keep(l *Log, id uint64, ms int64, reply []byte) {
	at := object.HLCOf(ms)
	l.Keep(&wire.Write{Stamp: object.Stamp{HLC: at, Node: 3}, Last: at + 1, Receipt: &wire.Receipt{Origin: wire.Origin{Node: 1, ID: id}, Reply: reply}})
}

func find(l *Log, id uint64, ms int64) (Receipt, Verdict) {
	return l.Find(NameOf(0, wire.Origin{Node: 1, ID: id}), object.HLCOf(ms))
}

func TestFind(t *testing.T) {
	l := NewLog(object.HLCOf(100), time.Second)
	keep(l, 1, 200, []byte("first"))
	keep(l, 2, 300, nil)
	keep(l, 1, 400, []byte("stamped again"))
	want := Receipt{Primary: 3, Last: object.HLCOf(400) + 1, Reply: []byte("stamped again")}
	if r, v := find(l, 1, 199); v != Found || !reflect.DeepEqual(r, want) {
		t.Errorf("%+v, %d", r, v)
	}
	if _, v := find(l, 3, 199); v != Absent {
		t.Errorf("a write that never came: %d", v)
	}
	if _, v := find(l, 3, 99); v != Unknown {
		t.Errorf("a write from before the start: %d", v)
	}
}

// A follower acknowledges a copy of a tentative write only if it has stored that run. Another try has the same origin.
func TestHas(t *testing.T) {
	stored := wire.Write{
		Born: object.HLCOf(150), Stamp: object.Stamp{HLC: object.HLCOf(200), Node: 3}, Last: object.HLCOf(200) + 1,
		Receipt: &wire.Receipt{Origin: wire.Origin{Node: 1, ID: 1}},
	}
	l := NewLog(object.HLCOf(100), time.Second)
	if l.Has(&stored) {
		t.Error("an empty log has the write")
	}
	l.Keep(&stored)
	keep(l, 2, 300, nil)
	if !l.Has(&stored) {
		t.Error("the log lacks the write")
	}
	for name, change := range map[string]func(*wire.Write){
		"origin":    func(m *wire.Write) { m.Receipt = &wire.Receipt{Origin: wire.Origin{Node: 1, ID: 3}} },
		"partition": func(m *wire.Write) { m.Partition++ },
		"primary":   func(m *wire.Write) { m.Stamp.Node++ },
		"stamp":     func(m *wire.Write) { m.Last++ },
	} {
		other := stored
		change(&other)
		if l.Has(&other) {
			t.Errorf("the log has a write with another %s", name)
		}
	}
}

// Records of all sizes fill several chunks, and end at all distances from the end of a chunk.
func TestFindInAllChunks(t *testing.T) {
	l := NewLog(0, time.Hour)
	reply := func(id uint64) []byte { return bytes.Repeat([]byte{byte(id)}, int(id*37%(largeReply+1))) }
	const writes = 500
	for id := range uint64(writes) {
		keep(l, id, 1+int64(id), reply(id))
	}
	for id := range uint64(writes) {
		if r, v := find(l, id, int64(id)); v != Found || !bytes.Equal(r.Reply, reply(id)) {
			t.Fatalf("write %d: verdict %d, and %d bytes", id, v, len(r.Reply))
		}
	}
}

// Whether time or size makes the log drop receipts, it never calls one of them absent, and its memory is bounded.
func TestDroppedReceiptsAreUnknown(t *testing.T) {
	for _, c := range []struct {
		apartMs int64
		reply   []byte
	}{{100, nil}, {1, make([]byte, 1<<20)}} {
		l := NewLog(0, time.Second)
		const writes = 100
		for id := range uint64(writes) {
			keep(l, id, 1+int64(id)*c.apartMs, c.reply)
		}
		verdicts := map[Verdict]int{}
		for id := range uint64(writes) {
			_, v := find(l, id, int64(id)*c.apartMs)
			verdicts[v]++
		}
		if verdicts[Absent] != 0 || verdicts[Found] < 10 || verdicts[Found] > 32 {
			t.Errorf("%d ms apart: %v", c.apartMs, verdicts)
		}
	}
}

// While one primary is silent, the large replies of another primary push out neither its receipts nor the knowledge that a write never came.
func TestLargeRepliesOfOtherPrimaries(t *testing.T) {
	l, large := NewLog(0, time.Minute), make([]byte, 1<<20)
	keep(l, 1, 100, large)
	keep(l, 2, 100, []byte("small"))
	for id := range uint64(40) {
		at := object.HLCOf(200 + int64(id))
		l.Keep(&wire.Write{Stamp: object.Stamp{HLC: at, Node: 4}, Last: at, Receipt: &wire.Receipt{Origin: wire.Origin{Node: 1, ID: 10 + id}, Reply: large}})
	}
	for id, want := range map[uint64]Verdict{1: Found, 2: Found, 3: Absent, 10: Unknown, 49: Found} {
		if r, got := find(l, id, 99); got != want || id == 1 && (r.Primary != 3 || len(r.Reply) != len(large)) {
			t.Errorf("write %d has the verdict %d, and %d bytes from node %d", id, got, len(r.Reply), r.Primary)
		}
	}
	if m := l.Recall(new(wire.Recall)); m.Horizon < object.HLCOf(239) {
		t.Errorf("a new owner gets the horizon %v", m.Horizon)
	}
}

func TestParseRefusesAShortReceipt(t *testing.T) {
	b := (&Receipt{Primary: 1, Reply: []byte("reply")}).Append(nil)
	for n := range b {
		if _, _, ok := Parse(b[:n]); ok {
			t.Errorf("%d of %d bytes are a receipt", n, len(b))
		}
	}
}

func TestFindPassesAnOlderStamp(t *testing.T) {
	l := NewLog(0, time.Second)
	keep(l, 1, 300, nil)
	keep(l, 2, 100, nil)
	if _, v := find(l, 1, 200); v != Found {
		t.Errorf("the verdict is %d", v)
	}
}

// A new owner gets each receipt of its partition, or a horizon that covers the receipt.
func TestImport(t *testing.T) {
	source, target := NewLog(0, time.Minute), NewLog(0, time.Minute)
	const writes = 400
	for id := range uint64(writes) {
		keep(source, id, 1+int64(id), make([]byte, 1<<10))
	}
	if m := source.Recall(&wire.Recall{Header: wire.Header{Partition: 1}}); len(m.Body) > 0 {
		t.Errorf("another partition has %d bytes of receipts", len(m.Body))
	}
	m := source.Recall(new(wire.Recall))
	if len(m.Body) > exportBytes || target.Import(m.Body[:len(m.Body)-1]) || target.Import(m.Body[:1]) || !target.Import(m.Body) {
		t.Fatalf("%d bytes are too many, or Import misjudges them", len(m.Body))
	}
	for id := range uint64(writes) {
		_, v := find(target, id, int64(id))
		covered := object.HLCOf(1+int64(id)) <= m.Horizon
		if (v == Found) == covered || covered && id > writes-100 {
			t.Errorf("write %d has the verdict %d, and the horizon is %v", id, v, m.Horizon)
		}
	}
}

func TestChunksAreReusedUnlessRead(t *testing.T) {
	for _, read := range []bool{false, true} {
		l := NewLog(0, time.Second)
		keep(l, 1, 1000, []byte("first"))
		chunk := l.newer.records[0]
		if read {
			find(l, 1, 0) // its reply points into the chunk
		}
		keep(l, 2, 3000, nil)
		keep(l, 3, 5000, []byte("third"))
		if reused := l.newer.records[0] == chunk; reused == read {
			t.Errorf("read %v, reused %v", read, reused)
		}
		if r, v := find(l, 3, 0); v != Found || string(r.Reply) != "third" {
			t.Errorf("%+v, %d", r, v)
		}
	}
}

func BenchmarkKeep(b *testing.B) {
	l := NewLog(0, time.Second)
	m := &wire.Write{Stamp: object.Stamp{Node: 3}, Receipt: &wire.Receipt{Reply: []byte("+OK")}}
	b.ReportAllocs()
	for b.Loop() {
		m.Partition = (m.Partition + 389) % 1024
		l.Keep(m)
	}
}
