package wire

import "testing"

// kindEnd is one past the last kind.
const kindEnd = Kind(len(kinds))

// reservedKind belongs to no message.
const reservedKind Kind = 22

// Each request is refused with its own kind of reply, and only requests about keys have a slot.
func TestRequests(t *testing.T) {
	replies := map[Kind]Kind{
		KindRead: KindReadReply, KindWrite: KindWriteReply, KindForward: KindForwardReply, KindAsk: KindAnswer, KindCompare: KindCompared, KindFetch: KindFetched,
	}
	for _, m := range []Message{
		&Read{Slot: 7}, &Write{Slot: 7}, &Forward{Slot: 7}, &Ask{}, &Compare{}, &Fetch{},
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
	}
}
