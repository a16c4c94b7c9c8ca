package wire

import (
	"bytes"
	"errors"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// batched returns the sealed frames of some messages. Their buffer has been used before.
func batched(ms ...Message) []byte {
	var b Batcher
	frames := bytes.Repeat([]byte{0xff}, 500)[:0]
	for _, m := range ms {
		size, _ := Size(m)
		frames = b.Append(frames, m, size)
	}
	Seal(frames)
	return frames
}

// sampleBatch returns a usual message of each kind that a batch may hold.
func sampleBatch() (ms []Message) {
	for _, s := range benchmarkMessages() {
		ms = append(ms, s.message)
	}
	ms[0].(*Write).Receipt = &Receipt{Origin: Origin{Node: 7, Inc: 8, ID: 9}, Reply: []byte("+OK")}
	return append(ms, &Forward{Header: sampleHead, Slot: 5, Body: []byte("get")}, &ForwardReply{Body: []byte("+OK")})
}

func TestGoldenBatch(t *testing.T) {
	text := []byte(dump("batch", batched(sampleBatch()...)))
	want := golden(t, "batch.txt", text)
	if !bytes.Equal(text, want) {
		t.Errorf("the bytes of a batch changed (-rewrite writes them anew), now:\n%s", text)
	}
	if got, _, err := new(Decoder).Append(nil, undump(t, want)); err != nil || !reflect.DeepEqual(got, sampleBatch()) {
		t.Errorf("%+v %v", got, err)
	}
}

func TestLoneMessageHasAnOrdinaryFrame(t *testing.T) {
	for _, s := range samples() {
		if got := batched(s.message); !bytes.Equal(got, AppendFrame(nil, s.message)) {
			t.Errorf("%s: %x", s.name, got)
		}
	}
}

// After any wait, batches deliver the same messages as separate frames do.
func TestBatchesMatchSeparateFrames(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		sent := list(t, rapid.OneOf(anyMessage, rapid.SampledFrom(sampleBatch())), 6)
		sent = slices.Repeat(sent, rapid.SampledFrom([]int{1, 2, 100}).Draw(t, "times"))
		waited := rapid.SampledFrom([]uint32{0, 1, sampleHead.Budget}).Draw(t, "waited")
		var got, want []Message
		for _, m := range sent {
			if frame := AppendFrame(nil, m); Spend(frame, waited) {
				m, _ = Decode(frame)
				want = append(want, m)
			}
		}
		var d Decoder
		expired := 0
		for frames := batched(sent...); len(frames) > 0; {
			frame, rest, err := Next(frames)
			if err != nil {
				t.Fatal(err)
			}
			left, dropped := SpendEach(frame, waited)
			if len(left) > 0 {
				got, _, err = d.Append(got, left)
			}
			if err != nil {
				t.Fatal(err)
			}
			clear(frame)
			frames, expired = rest, expired+dropped
		}
		if !reflect.DeepEqual(got, want) || expired != len(sent)-len(want) {
			t.Fatalf("%d of %d expired\ngot  %+v\nwant %+v", expired, len(sent), got, want)
		}
	})
}

func TestDamagedRowCostsOnlyItsMessage(t *testing.T) {
	bad := setWrite()
	bad.Rows[0].Bytes[10] ^= 1
	got, damaged, err := new(Decoder).Append(nil, batched(bad, setWrite(), bad, setWrite()))
	if err != nil || damaged != 2 || !reflect.DeepEqual(got, []Message{setWrite(), setWrite()}) {
		t.Errorf("%+v, %d damaged, %v", got, damaged, err)
	}
}

func batchOf(flags byte, items ...[]byte) []byte {
	return seal(append([]byte{atVersion: Version, atKind: byte(KindBatch), atReserved: 0}, slices.Concat(items...)...), 0, flags)
}

func itemOf(m Message) []byte { return appendItem(make([]byte, 0, itemBody), m.Kind(), m) }

func TestBadBatches(t *testing.T) {
	ack := itemOf(new(WriteReply))
	flipped := batchOf(0, ack, ack)
	flipped[headLen] ^= 1
	for name, c := range map[string]struct {
		frame []byte
		want  error
	}{
		"empty":           {batchOf(0), ErrCorrupt},
		"a changed bit":   {flipped, ErrCorrupt},
		"packed":          {batchOf(flagPacked, ack, ack), ErrMalformed},
		"too long":        {batchOf(0, bytes.Repeat(ack, maxBatch/len(ack)+1)), ErrMalformed},
		"cut in a length": {batchOf(0, ack, ack[:2]), ErrMalformed},
		"cut in a body":   {batchOf(0, ack, ack[:len(ack)-1]), ErrMalformed},
		"another kind":    {batchOf(0, ack, itemOf(new(Ask))), ErrUnknown},
		"a bad body":      {batchOf(0, ack, itemOf(&WriteReply{Status: statusEnd})), ErrUnknown},
	} {
		if got, _, err := new(Decoder).Append(nil, c.frame); !errors.Is(err, c.want) || len(got) > 0 {
			t.Errorf("%s: %+v %v", name, got, err)
		}
	}
}

func TestBatchAllocatesOnceForEachKind(t *testing.T) {
	ms := slices.Repeat(sampleBatch(), 10)
	frame := batched(ms...)
	var d Decoder
	if n := testing.AllocsPerRun(10, func() { ms, _, _ = d.Append(ms[:0], frame) }); n > 6 || len(ms) != 60 {
		t.Errorf("%v allocations for %d messages", n, len(ms))
	}
}

// Items that decode are encoded to the same bytes.
func FuzzBatch(f *testing.F) {
	frame := batched(sampleBatch()...)
	f.Add(frame[atHeader : len(frame)-crcLen])
	f.Fuzz(func(t *testing.T, items []byte) {
		ms, damaged, err := new(Decoder).Append(nil, batchOf(0, items))
		var again []byte
		for _, m := range ms {
			again = append(again, itemOf(m)...)
		}
		if err == nil && damaged == 0 && !bytes.Equal(again, items) {
			t.Fatalf("decoded and encoded again:\n%x\n%x", items, again)
		}
	})
}
