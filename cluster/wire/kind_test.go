package wire

import (
	"bytes"
	"testing"
)

// kindEnd is one past the last kind.
const kindEnd = Kind(len(kinds))

// Each request is refused with its own kind of reply, and only requests about keys have a slot.
func TestRequests(t *testing.T) {
	replies := map[Kind]Kind{
		KindRead: KindReadReply, KindWrite: KindWriteReply, KindForward: KindForwardReply, KindAsk: KindAnswer, KindCompare: KindCompared, KindFetch: KindFetched,
	}
	for _, m := range []Message{
		&Read{Slot: 7}, &Write{Slot: 7, Attempt: 3}, &Forward{Slot: 7}, &Ask{}, &Compare{}, &Fetch{},
		&ReadReply{}, &WriteReply{}, &ForwardReply{}, &Answer{}, &Compared{}, &Fetched{}, &Ring{}, &Notice{},
	} {
		k := m.Kind()
		if slot, ok := SlotOf(m); ok != (k == KindRead || k == KindWrite || k == KindForward) || ok && slot != 7 {
			t.Errorf("%s: slot %d, %v", k, slot, ok)
		}
		want, request := replies[k]
		if IsRequest(m) != request {
			t.Fatalf("%s: IsRequest is %v", k, !request)
		}
		if !request {
			continue
		}
		reply := Refusal(m, Header{ID: 9}, StatusEpoch)
		if reply.Kind() != want || reply.Head().ID != 9 || Status(reply.appendBody(nil)[0]) != StatusEpoch {
			t.Errorf("%s is refused with %+v", k, reply)
		}
		if w, ok := reply.(*WriteReply); ok && w.Attempt != 3 {
			t.Errorf("the refusal of a Write has attempt %d", w.Attempt)
		}
	}
}

func TestForOlderPeer(t *testing.T) {
	origin := Origin{Node: 1, Inc: 2, ID: 3}
	for _, c := range []struct{ sent, want Message }{
		{&Forward{Slot: 7, Write: true, Limit: 9, Origin: origin}, &Forward{Slot: 7, Write: true}},
		{&Write{Slot: 7, Reason: ReasonClient, Receipt: &Receipt{Origin: origin}}, &Write{Slot: 7, Reason: ReasonClient}},
		{&Notice{What: 1}, &Notice{What: 1}},
	} {
		before := AppendFrame(nil, c.sent)
		if got := ForOlderPeer(c.sent); !bytes.Equal(AppendFrame(nil, got), AppendFrame(nil, c.want)) {
			t.Errorf("%s: got %+v, want %+v", c.sent.Kind(), got, c.want)
		}
		if !bytes.Equal(AppendFrame(nil, c.sent), before) {
			t.Errorf("%s: the message was changed, though other links share it", c.sent.Kind())
		}
	}
}
