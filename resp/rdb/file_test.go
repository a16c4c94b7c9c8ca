package rdb

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"runtime/metrics"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
)

func realFiles(t testing.TB) map[string][]byte {
	paths, _ := filepath.Glob("testdata/*.rdb")
	files := map[string][]byte{}
	for _, path := range paths {
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		files[strings.TrimSuffix(filepath.Base(path), ".rdb")] = b
	}
	return files
}

func fileOf[T string | []byte](b T) *File {
	return NewFile(bufio.NewReader(strings.NewReader(string(b))))
}

// inTinyParts makes a File cut values into parts of a few elements, from the smallest buffer.
func inTinyParts(b []byte) *File {
	f := NewFile(bufio.NewReaderSize(bytes.NewReader(b), 16))
	f.p.parts = partSizes{collection: 150, text: 7}
	return f
}

func readAll(f *File) (records []Record, err error) {
	for {
		r, err := f.Next()
		if errors.Is(err, io.EOF) {
			return records, nil
		} else if err != nil {
			return records, err
		}
		records = append(records, r)
	}
}

// join adds a later part to a value.
func join(v, part *Value) {
	v.String, v.Elements = append(v.String, part.String...), append(v.Elements, part.Elements...)
	if s, more := v.Stream, part.Stream; s != nil {
		s.Entries, s.LastID, s.MaxDeletedID, s.EntriesAdded = append(s.Entries, more.Entries...), more.LastID, more.MaxDeletedID, more.EntriesAdded
		for _, g := range more.Groups {
			if len(s.Groups) == 0 || !bytes.Equal(lastOf(s.Groups).Name, g.Name) {
				s.Groups = append(s.Groups, g)
				continue
			}
			open := lastOf(s.Groups)
			open.Pending = append(open.Pending, g.Pending...)
			for _, c := range g.Consumers {
				if n := len(open.Consumers); n > 0 && bytes.Equal(open.Consumers[n-1].Name, c.Name) {
					open.Consumers[n-1].Owned = append(open.Consumers[n-1].Owned, c.Owned...)
				} else {
					open.Consumers = append(open.Consumers, c)
				}
			}
		}
	}
}

// joined puts the parts of each key together.
func joined(records []Record) (whole []Record) {
	for _, r := range records {
		if r.Kind != KindKey || r.First {
			whole = append(whole, r)
			continue
		}
		key := lastOf(whole)
		join(key.Value, r.Value)
		if key.Last, key.Notice = r.Last, r.Notice; r.Last {
			v := valueReader{Reader: new(Reader), Value: *key.Value}
			v.finish()
		}
	}
	return whole
}

// listing returns a line for each key or other record, and one for the error.
func listing(records []Record, err error) (lines []string) {
	for _, r := range joined(records) {
		line := [...]string{"", "library ", "script ", "notice "}[r.Kind] + string(r.Source)
		if r.Key != nil {
			line += fmt.Sprintf("%d/%s ", r.DB, r.Key)
		}
		if r.ExpiresAt != 0 {
			line += fmt.Sprintf("@%d ", r.ExpiresAt)
		}
		if r.Kind == KindKey {
			line += describe(r.Value, nil) + " "
		}
		lines = append(lines, strings.TrimSpace(line+r.Notice))
	}
	if err != nil {
		lines = append(lines, err.Error())
	}
	return lines
}

func TestFilesOfRealServers(t *testing.T) {
	keys := []string{
		"0/ string", "0/integer string -70000", "0/text string ABAB", "0/expiring @4000000000123 string v", "0/list list =a =12 =ABAB =-4096 =z",
		"0/intset set -3= 7=", "0/set set 1= a= b=", "0/set-table set 1= a= LONG=", "0/zset zset 7=-2.5 a=1 c=+Inf", "0/zset-table zset a=1 LONG=-Inf",
		"0/hash hash 2=b a=1", "0/hash-table hash 2=LONG a=1", "3/other string db",
		"0/stream stream {5 1}[a 1] {7 0}[x y z w] {8 0}[a d] last{8 0} g{7 0} {5 1}:c,1000,3 {6 0}:c,1000,3 {7 0}:b,2000,1 h{8 0}",
	}
	library := []string{"library #!lua name=lib\nredis.register_function(\"f\", function() return 1 end)"}
	ttls := func(db int) []string {
		return []string{fmt.Sprint(db, "/ttl hash a=1@4000000000000 b=x"), fmt.Sprint(db, "/ttl-table hash a=1@4000000000000 b=LONG")}
	}
	producer := []string{"4/producer stream last{9000000000000 0} The settings and producer ids of XADD IDMP were left out."}
	files := realFiles(t)
	for name, want := range map[string][]string{
		"redis-6.2.6":         slices.Concat(keys, []string{"script return 1"}),
		"redis-7.0.15":        slices.Concat(keys, library),
		"redis-7.4.7-cluster": ttls(0),
		"redis-8.8.0":         slices.Concat(keys, library, ttls(3), producer),
		"redis-8.8.0-module":  {`offset 102, key "vectors" in database 0: Rondo does not support the module type vectorset`},
		"valkey-9.1.0":        slices.Concat(keys, library, ttls(3)),
	} {
		const after = "*1\r\n$4\r\nPING\r\n"
		followed := bufio.NewReader(strings.NewReader(string(files[name]) + after))
		// A replica's source sends nothing more until it has a command.
		waiting := bufio.NewReader(iotest.OneByteReader(io.MultiReader(bytes.NewReader(files[name]), readerThatFails{t})))
		slices.Sort(want)
		for i, f := range []*File{NewFile(followed), NewFile(waiting), inTinyParts(files[name])} {
			records, err := readAll(f)
			if got := slices.Sorted(slices.Values(listing(records, err))); !slices.Equal(got, want) {
				t.Errorf("%s, reader %d:\n got %q\nwant %q", name, i, got, want)
			}
			if version := f.Aux("redis-ver") + f.Aux("valkey-ver"); !strings.Contains(name, version) || version == "" {
				t.Errorf("%s has the version %q", name, version)
			}
			if err == nil && f.Offset() != int64(len(files[name])) {
				t.Errorf("%s ends at %d", name, f.Offset())
			}
		}
		if rest, _ := io.ReadAll(followed); string(rest) != after && name != "redis-8.8.0-module" {
			t.Errorf("%s leaves %q", name, rest)
		}
	}
}

type readerThatFails struct{ t *testing.T }

func (r readerThatFails) Read([]byte) (int, error) {
	r.t.Error("a read after the end of the file")
	return 0, io.EOF
}

func TestWrittenFiles(t *testing.T) {
	const (
		key       = "\x00\x01k\x01v"
		end       = "\xff\x00\x00\x00\x00\x00\x00\x00\x00"
		searchID  = "\x81\xb1\xc7\x6d\xca\x97\xb4\x00\x00"
		everyItem = "\x01\x05\x02\x06\x03abcd\x04abcdefgh\x05\x02hi\x05\xc0\x07\x05\xc3\x04\x04\x00a\x20\x00\x00"
	)
	long := strings.Repeat("ab", 200)
	zipmap := "\x02\x01a\x01\x021..\x01b\xfe\x90\x01\x00\x00\x00" + long + "\xff"
	for _, c := range []struct{ name, file, want string }{
		{"no checksum before version 5", "REDIS0004\xfe\x02" + key + "\xff", "2/k string v"},
		{"an expiry in seconds", "REDIS0002\xfd\x00\x94\x35\x77" + key + "\x00\x01n\x00\xff", "0/k @2000000000000 string v; 0/n string"},
		{"an expiry at time 0", "REDIS0006\xfc\x00\x00\x00\x00\x00\x00\x00\x00" + key + end, "0/k @1 string v"},
		{"a zipmap", "REDIS0002\x09\x01k" + string(AppendText(nil, zipmap)) + "\xff", "0/k hash a=1 b=ABAB"},
		{"a zipmap with a wrong count", "REDIS0002\x09\x01k\x07\x02\x01a\x01\x001\xff\xff", `offset 20, key "k" in database 0: the value is malformed`},
		{"an empty set", "REDIS0009\x02\x01e\x00" + key + end, "notice 0/e An empty collection was left out.; 0/k string v"},
		{"a member twice", "REDIS0009\x02\x01s\x02\x01a\x01a" + end, `offset 17, key "s" in database 0: the value is malformed`},
		{
			"a module's own data", "REDIS0012\xf7" + searchID + "\x02\x01" + everyItem + key + end,
			"notice The data that the module type scdtype0A keeps outside of keys was left out.; 0/k string v",
		},
		{
			"a module's data of a key", "REDIS0013\xf3\x01abcd" + everyItem + key + "\x00\x01n\x00" + end,
			"0/k string v The metadata that a module had attached to the key was left out.; 0/n string",
		},
		{"slots on their way", "VALKEY080\xf3\x03job\x01\x00\x40\xff" + key + end, "notice The server was receiving slots"},
		{"an array", "REDIS0014\x1c\x01k", `offset 12, key "k" in database 0: Rondo does not support an array`},
		{"an unknown opcode", "REDIS0009" + key + "\x63", `0/k string v; offset 15, after key "k": Rondo does not support the unknown RDB opcode 99`},
		{"an unknown type", "REDIS0015\x30\x01k", `offset 12, key "k" in database 0: Rondo does not support the unknown RDB type 48`},
		{"a huge name", "REDIS0009\x00\x80\x7f\x00\x00\x00", "offset 15: the value is over the limit: it claims an element of 2130706432 bytes"},
		{"a later Redis", "REDIS0018" + key + end, "notice The RDB version 18 is newer than those of Redis 8.12 and Valkey 9.2. The import stops if it finds an unknown type.; 0/k string v"},
		{"a later Valkey", "VALKEY082" + end, "notice The RDB version 82 is newer"},
		{"Valkey's version in Redis's header", "REDIS0080" + end, "offset 9: the file has a version that neither Redis nor Valkey uses"},
		{"another file", "*2\r\n$6\r\nSELECT", "offset 9: this is not an RDB file"},
	} {
		if got := strings.Join(listing(readAll(fileOf(c.file))), "; "); !strings.HasPrefix(got, c.want) || len(got) != len(c.want) && len(c.want) < 32 {
			t.Errorf("%s:\n got %s\nwant %s", c.name, got, c.want)
		}
	}
}

func TestEveryCutAndChangeIsNoticed(t *testing.T) {
	file := realFiles(t)["redis-8.8.0"]
	inKey := 0
	for n := range file {
		var at *FileError
		if _, err := readAll(fileOf(file[:n])); !errors.Is(err, ErrTruncated) || !errors.As(err, &at) || at.Offset != int64(n) {
			t.Fatalf("cut to %d bytes: %v", n, err)
		}
		if string(at.Key) == "hash-table" {
			inKey++
		}
		changed := slices.Clone(file)
		changed[n] ^= 1 << (n % 8)
		if _, err := readAll(fileOf(changed)); err == nil {
			t.Errorf("byte %d was changed", n)
		}
	}
	if inKey < 10 {
		t.Errorf("%d cuts name the key hash-table", inKey)
	}
	broken := errors.New("the disk is broken")
	if _, err := readAll(NewFile(bufio.NewReader(io.MultiReader(bytes.NewReader(file[:200]), iotest.ErrReader(broken))))); !errors.Is(err, broken) {
		t.Error(err)
	}
}

func partsOf(payload []byte) (records []Record, err error) {
	for r, err := range Parts(payload) {
		if err != nil {
			return records, err
		}
		records = append(records, r)
	}
	return records, nil
}

func TestPartsOfSmallPayloadsAreWhatDecodeReturns(t *testing.T) {
	for _, g := range goldens(t) {
		want := describe(Decode(g.payload, testLimit))
		records, err := partsOf(g.payload)
		clear(g.payload) // a record owns its bytes
		if records = append(records, Record{}); describe(records[0].Value, err) != want || len(records) > 2 {
			t.Errorf("%s of %s: %q", g.name, g.server, listing(records[:len(records)-1], err))
		}
	}
}

// largeValues returns a value of each type that needs several parts.
func largeValues() []*Value {
	const n = 10_000
	s := &Stream{LastID: ID{n, 7}, MaxDeletedID: ID{3, 0}, EntriesAdded: 2 * n, Groups: []Group{
		{Name: []byte("g"), EntriesRead: 5, Consumers: []Consumer{{Name: []byte("a")}, {Name: []byte("b")}, {Name: []byte("idle")}}},
		{Name: []byte("h"), EntriesRead: -1},
	}}
	values := []*Value{{Type: TypeList}, {Type: TypeSet}, {Type: TypeSortedSet}, {Type: TypeHash}, {Type: TypeStream, Stream: s}, {Type: TypeString}}
	for i := range n {
		name := fmt.Appendf(nil, "%05d", i)
		for j, e := range []Element{{Value: name}, {Name: name}, {Name: name, Score: float64(i)}, {Name: name, Value: name, ExpireAt: int64(i)}} {
			values[j].Elements = append(values[j].Elements, e)
		}
		s.Entries = append(s.Entries, Entry{ID{uint64(i), 1}, [][]byte{[]byte("f"), name}})
		s.Groups[0].Pending = append(s.Groups[0].Pending, Pending{ID{uint64(i), 1}, min(i%9, 1), int64(i), 2})
		values[5].String = append(values[5].String, bytes.Repeat(name, 180)...)
	}
	return values
}

func TestLargeValuesComeInParts(t *testing.T) {
	for _, v := range largeValues() {
		payload := v.AppendPayload(nil)
		records, err := partsOf(payload)
		if err != nil || len(records) < 3 {
			t.Fatalf("type %d: %d parts, %v", v.Type, len(records), err)
		}
		for i, r := range records {
			items := len(r.Value.Elements)
			if s := r.Value.Stream; s != nil {
				items = len(s.Entries)
				for _, g := range s.Groups {
					items += len(g.Pending)
					for _, c := range g.Consumers {
						items += len(c.Owned)
					}
				}
			}
			if r.First != (i == 0) || r.Last != (i == len(records)-1) || items > PartSize/ElementCost || len(r.Value.String) > StringPartSize {
				t.Errorf("type %d, part %d of %d: first %v, last %v, %d items", v.Type, i, len(records), r.First, r.Last, items)
			}
		}
		if !bytes.Equal(joined(records)[0].Value.AppendPayload(nil), payload) {
			t.Errorf("type %d: the parts differ from the value", v.Type)
		}
		for _, err := range Parts(payload) {
			if err != nil {
				t.Error(err)
			}
			break // Parts must not yield again
		}
	}
}

func TestCompressedStringComesInParts(t *testing.T) {
	var lzf []byte
	for i := range lzfWindow / 32 {
		lzf = fmt.Appendf(lzf, "\x1f%032d", i*i)
	}
	for i := range 500 { // references as far back as possible, and overlapping ones
		lzf = append(lzf, 0xff, byte(i), 0xff, 0xe0, 0xff, byte(i), 0, byte(i))
	}
	want := expand(nil, lzf)
	file := "REDIS0004\x00\x01k\xc3" + string(appendLength(appendLength(nil, uint64(len(lzf))), uint64(len(want)))) + string(lzf) + "\xff"
	for _, size := range []int{1000, 20_000} {
		f := fileOf(file)
		f.p.parts.text = size
		records, err := readAll(f)
		if slices.ContainsFunc(records, func(r Record) bool { return len(r.Value.String) > size+263 }) {
			t.Errorf("a part is longer than %d bytes", size)
		}
		if err != nil || !bytes.Equal(joined(records)[0].Value.String, want) {
			t.Errorf("parts of %d bytes differ from the string: %v", size, err)
		}
	}
}

func TestCloseEndsTheReading(t *testing.T) {
	f := inTinyParts(realFiles(t)["redis-8.8.0"])
	if _, err := f.Next(); err != nil {
		t.Fatal(err)
	}
	f.Close()
	if _, err := f.Next(); !errors.Is(err, errStopped) {
		t.Errorf("after Close: %v", err)
	}
}

// allocated returns about how many bytes work has allocated. Small objects are counted late, but the fuzzer does not wait for a stopped world.
func allocated(work func()) uint64 {
	total := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(total)
	before := total[0].Value.Uint64()
	work()
	metrics.Read(total)
	return total[0].Value.Uint64() - before
}

// FuzzFile also checks that the size of the parts does not change what is read.
func FuzzFile(f *testing.F) {
	for _, file := range realFiles(f) {
		f.Add(binary.LittleEndian.AppendUint64(file[:len(file)-8], 0)) // without the checksum, which hardly any input would pass
	}
	for _, g := range goldens(f) {
		header, end := "REDIS0014", len(g.payload)-footerLen
		if strings.HasPrefix(g.server, "valkey") {
			header = "VALKEY080"
		}
		f.Add(slices.Concat([]byte(header), g.payload[:1], []byte("\x01k"), g.payload[1:end], []byte{opEnd}, make([]byte, 8)))
	}
	const claimed = "\x80\x3f\x00\x00\x00"
	for _, body := range []string{
		"\x00" + claimed, "\x00\x01k" + claimed + "a", "\x01\x01k" + claimed + claimed + "a", "\x01\x01k\x01" + repeated(1, 1<<30), "\x09\x01k\x07\x01\x01a\x01\x001\xff",
		"\x0f\x01k\x01\x10" + string(appendRawID(nil, ID{1, 1})) + listpackOf(1, 0, 0, 0, 0, 0, 0, 1<<24, "f", "v"),
		"\xf7\x01\x02\x01\x05" + claimed, "\xf3\x01abcd\x01\x05\x00",
	} {
		f.Add([]byte("REDIS0014" + body))
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		// LZF expands a byte to at most 88. Two bytes of a listpack are an Element of 64 bytes, in a slice that grows by steps.
		const slack, perByte, perExpandedByte = 4 << 20, 400, 88 * 200
		var records []Record
		var err error
		used, limit := allocated(func() { records, err = readAll(fileOf(file)) }), uint64(slack+perByte*len(file))
		if bytes.IndexByte(file, compressed) >= 0 {
			limit += perExpandedByte * uint64(len(file))
		}
		if used > limit {
			t.Fatalf("%d bytes were allocated for a file of %d", used, len(file))
		}
		var at *FileError
		if err != nil {
			if !errors.As(err, &at) || at.Offset > int64(len(file)) {
				t.Fatalf("%v, in a file of %d bytes", err, len(file))
			}
			return
		}
		if len(records) > 200 { // entries that share long names would be too much to list
			return
		}
		tiny, err := readAll(inTinyParts(file))
		if want, got := listing(records, nil), listing(tiny, err); !slices.Equal(got, want) {
			t.Fatalf("in tiny parts:\n got %.500q\nwant %.500q", got, want)
		}
		for _, r := range records {
			if r.First && r.Last {
				if _, err := Decode(r.Value.AppendPayload(nil), math.MaxInt); err != nil {
					t.Fatalf("RESTORE would refuse %q: %v", r.Key, err)
				}
			}
		}
	})
}
