package rdb

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
)

// writtenValue returns the type byte and the value of the only key of a file, which is named k.
func writtenValue(t *testing.T, write func(w *FileWriter, k Key) error) []byte {
	t.Helper()
	var file bytes.Buffer
	w := NewFileWriter(&file, Format{})
	if err := errors.Join(write(w, Key{Name: []byte("k")}), w.Close()); err != nil {
		t.Fatal(err)
	}
	b := file.Bytes()[len("REDIS0010\xfe\x00") : file.Len()-9]
	return append(b[:1:1], b[3:]...)
}

func withoutFooter(v *Value) []byte {
	payload := v.AppendPayload(nil)
	return payload[:len(payload)-footerLen]
}

func TestFileWriterAgreesWithDump(t *testing.T) {
	for _, typ := range []Type{TypeList, TypeSet, TypeSortedSet, TypeHash} {
		v := &Value{Type: typ}
		for i := range 30_000 { // more than one block
			e := Element{Name: fmt.Append(nil, "name", i), Value: fmt.Append(nil, "value", i), Score: float64(i)}
			if typ == TypeHash && i%3 == 1 {
				e.ExpireAt = int64(1<<41 - i)
			}
			v.Elements = append(v.Elements, e)
		}
		got := writtenValue(t, func(w *FileWriter, k Key) error { return w.Collection(k, typ, slices.Values(v.Elements)) })
		if !bytes.Equal(got, withoutFooter(v)) {
			t.Errorf("type %d differs", typ)
		}
	}
}

func TestFileWriterAgreesWithDumpOfAStream(t *testing.T) {
	s := &Stream{LastID: ID{1 << 20, 0}, MaxDeletedID: ID{3, 1}, EntriesAdded: 1 << 20}
	for i := range 1000 {
		s.Entries = append(s.Entries, Entry{ID{uint64(i + 1), 0}, [][]byte{fmt.Append(nil, i%2), make([]byte, i/500*(i%90))}})
	}
	g := Group{Name: []byte("g"), EntriesRead: -1}
	for i := range 4 {
		g.Consumers = append(g.Consumers, Consumer{Name: fmt.Append(nil, i), SeenAt: int64(i)})
	}
	for i := range 2 * gatheredIDs { // the last consumer needs a pass of its own
		g.Pending = append(g.Pending, Pending{ID: ID{uint64(i + 1), 0}, Consumer: []int{0, 1, 3, 3}[i%4], DeliveredAt: int64(i), Deliveries: 1})
	}
	s.Groups = []Group{g}
	got := writtenValue(t, func(w *FileWriter, k Key) error {
		return w.Stream(k, &LongStream{
			Entries: slices.Values(s.Entries), LastID: s.LastID, MaxDeletedID: s.MaxDeletedID, EntriesAdded: s.EntriesAdded, GroupCount: 1,
			Groups: slices.Values([]LongGroup{{g.Name, g.LastID, g.EntriesRead, g.Consumers, slices.Values(g.Pending)}}),
		})
	})
	if !bytes.Equal(got, withoutFooter(&Value{Type: TypeStream, Stream: s})) {
		t.Error("the stream differs")
	}
}

func TestKeysNarrowTheTarget(t *testing.T) {
	expiring := func(w *FileWriter) error {
		return w.Collection(Key{}, TypeHash, slices.Values([]Element{{ExpireAt: 5}, {Name: []byte("f")}}))
	}
	odd := func(w *FileWriter) error {
		entries := []Entry{{ID{1, 0}, [][]byte{nil, make([]byte, 16378)}}}
		return w.Stream(Key{}, &LongStream{Entries: slices.Values(entries), Groups: slices.Values([]LongGroup{})})
	}
	type keys = []func(*FileWriter) error
	for i, c := range []struct {
		format Format
		keys   keys
		want   Written
		err    error
	}{
		{Format{}, keys{expiring, odd}, Written{Keys: 2, Target: TargetRedis8}, nil},
		{Format{}, keys{odd, expiring}, Written{Keys: 1, Target: TargetRedis7}, ErrFieldExpiry},
		{Format{DropFieldExpiry: true}, keys{expiring}, Written{Keys: 1, Dropped: 1}, nil},
		{Format{Target: TargetRedis7}, keys{expiring}, Written{Target: TargetRedis7}, ErrFieldExpiry},
		{Format{Target: TargetValkey9}, keys{odd, expiring}, Written{Keys: 2, Target: TargetValkey9}, nil},
	} {
		w := NewFileWriter(io.Discard, c.format)
		var err error
		for _, write := range c.keys {
			err = errors.Join(err, write(w))
		}
		if w.Written != c.want || !errors.Is(err, c.err) {
			t.Errorf("case %d: %+v, %v", i, w.Written, err)
		}
	}
}

func TestNoGroupHasReadMoreThanWasAdded(t *testing.T) {
	for read, want := range map[int64]int64{-1: -1, 0: 0, 5: 5, 6: -1} {
		dumped := &Value{Type: TypeStream, Stream: &Stream{EntriesAdded: 5, Groups: []Group{{Name: []byte("g"), EntriesRead: read}}}}
		written := writtenValue(t, func(w *FileWriter, k Key) error {
			g := LongGroup{Name: []byte("g"), EntriesRead: read, Pending: slices.Values([]Pending{})}
			return w.Stream(k, &LongStream{EntriesAdded: 5, Entries: slices.Values([]Entry{}), GroupCount: 1, Groups: slices.Values([]LongGroup{g})})
		})
		for _, payload := range [][]byte{dumped.AppendPayload(nil), AppendFooter(written, 0, VersionRedis70)} {
			v, err := Decode(payload, testLimit)
			if err != nil || v.Stream.Groups[0].EntriesRead != want {
				t.Errorf("entries-read %d: %s", read, describe(v, err))
			}
		}
	}
}
