package rdb

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
)

const testLimit = 1 << 20

type golden struct {
	name, server string
	payload      []byte
}

func goldens(t testing.TB) (all []golden) {
	text, err := os.ReadFile("testdata/payloads.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if f := strings.Fields(line); f[0] != "#" {
			payload, err := hex.DecodeString(f[2])
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, golden{f[0], f[1], payload})
		}
	}
	return all
}

func sealed[T string | []byte](body T, v Version) []byte {
	return AppendFooter([]byte(string(body)), 0, v)
}

// describe shows a value without the parts that depend on the version of the server or on the time.
func describe(v *Value, err error) string {
	if err != nil {
		return err.Error()
	}
	out := [...]string{"string", "list", "set", "zset", "hash", "stream"}[v.Type] + " " + string(v.String)
	for _, e := range v.Elements {
		out += fmt.Sprintf("%s=%s", e.Name, e.Value)
		if e.Score != 0 {
			out += fmt.Sprint(e.Score)
		}
		if e.ExpireAt != 0 {
			out += fmt.Sprint("@", e.ExpireAt)
		}
		out += " "
	}
	if s := v.Stream; s != nil {
		for _, e := range s.Entries {
			out += fmt.Sprintf("%v%s ", e.ID, e.Fields)
		}
		out += fmt.Sprint("last", s.LastID)
		for _, g := range s.Groups {
			out += fmt.Sprintf(" %s%v", g.Name, g.LastID)
			for _, p := range g.Pending {
				out += fmt.Sprintf(" %v:%s,%d,%d", p.ID, g.Consumers[p.Consumer].Name, p.DeliveredAt, p.Deliveries)
			}
		}
	}
	return strings.NewReplacer(strings.Repeat("x", 70), "LONG", strings.Repeat("ab", 200), "ABAB").Replace(strings.TrimSpace(out))
}

func TestPayloadsOfRealServers(t *testing.T) {
	want := map[string]string{
		"integer":           "string -70000",
		"text":              "string ABAB",
		"list":              "list =a =0 =12 =13 =-1 =127 =128 =-4096 =4096 =40000 =-9000000 =3000000000 =LONG =ABAB =z",
		"list-nodes":        "list =a =b =c =d =ABAB",
		"intset2":           "set -3= 7=",
		"intset4":           "set -70000= 1=",
		"intset8":           "set -9223372036854775808= 1=",
		"set":               "set 1= a= b=",
		"set-table":         "set 1= a= LONG=",
		"zset":              "zset 7=-2.5 a=1 c=+Inf d=-Inf e=1e+300",
		"zset-table":        "zset 7=-2.5 a=1 c=+Inf LONG=-Inf",
		"hash":              "hash 2=b a=1",
		"hash-table":        "hash 2=LONG a=1",
		"hash-expiry":       "hash a=1@4000000000000 b=x c=y@4000000000005",
		"hash-table-expiry": "hash a=1@4000000000000 b=LONG c=y@4000000000005",
		"stream":            "stream {5 1}[a 1] {7 0}[x y z w] {8 0}[a d] last{8 0} g{7 0} {5 1}:c,1000,3 {7 0}:b,2000,1 h{8 0}",
		"stream-empty":      "stream last{0 0} g{0 0}",
		"stream-producer":   "stream {9000000000000 0}[a b] last{9000000000000 0}",
		"stream-released":   "stream {1 1}[a b] last{1 1} g{1 1} {1 1}:(released),0,1",
		"array":             "rdb: the payload holds an array",
		"module":            "rdb: the payload holds the module type vectorset",
	}
	for _, g := range goldens(t) {
		v, err := Decode(g.payload, testLimit)
		if got := describe(v, err); got != want[g.name] {
			t.Errorf("%s of %s:\n got %s\nwant %s", g.name, g.server, got, want[g.name])
		}
		if err != nil {
			continue
		}
		checkRoundTrip(t, v)
		if g.name == "stream" && g.server != "redis-6.2.6" && (v.Stream.EntriesAdded != 4 || v.Stream.MaxDeletedID != ID{6, 0}) {
			t.Errorf("stream of %s: %+v", g.server, v.Stream)
		}
		body, version := g.payload[:len(g.payload)-footerLen], Version(g.payload[len(g.payload)-footerLen])
		for n := range body {
			if _, err := Decode(sealed(body[:n], version), testLimit); !errors.Is(err, ErrMalformed) {
				t.Errorf("%s of %s, cut to %d bytes: %v", g.name, g.server, n, err)
			}
		}
	}
}

func checkRoundTrip(t *testing.T, v *Value) {
	t.Helper()
	payload := v.AppendPayload(nil)
	if s := v.Stream; s != nil {
		for i := range s.Groups {
			s.Groups[i].EntriesRead = PossibleRead(s.Groups[i].EntriesRead, s.EntriesAdded)
		}
	}
	again, err := Decode(payload, math.MaxInt)
	if err != nil || describe(again, nil) != describe(v, nil) || !bytes.Equal(again.AppendPayload(nil), payload) {
		t.Errorf("%.300q came back as %.300q", describe(v, nil), describe(again, err))
	}
}

// listpackOf returns a string with a listpack of integers and texts.
func listpackOf(items ...any) string {
	var w listpackWriter
	for _, it := range items {
		switch it := it.(type) {
		case int:
			w.integer(int64(it))
		case string:
			w.text([]byte(it))
		}
	}
	return string(w.flush(nil))
}

func TestWrittenPayloads(t *testing.T) {
	const malformed = "rdb: the value is malformed"
	node := "\x0f\x01\x10" + string(appendRawID(nil, ID{1, 1}))
	edge := strings.Repeat("v", 16378)
	raw := string(appendRawID(nil, ID{1, 1}))
	group, time := "\x0f\x00\x00\x01\x01\x01\x01g\x01\x01\x01"+raw+"\x05\x00\x00\x00\x00\x00\x00\x00\x01", strings.Repeat("\x00", 8)
	for _, c := range []struct{ name, body, want string }{
		{"scores as text", "\x03\x02\x01a\x031.5\x01b\xff", "zset a=1.5 b=-Inf"},
		{"a list in one ziplist", "\x0a\x0e\x0e\x00\x00\x00\x0a\x00\x00\x00\x01\x00\x00\x01a\xff", "list =a"},
		{"a plain node and an empty node", "\x12\x02\x02" + listpackOf() + "\x01\x01a", "list =a"},
		{"an unknown count", "\x14\x0a\x0a\x00\x00\x00\xff\xff\x81a\x02\xff", "set a="},
		{"an item of 16383 bytes from Redis 8.8", "\x14\x80\x00\x00\x40\x08\x08\x40\x00\x00\x01\x00\xf0\xfa\x3f\x00\x00" + edge + "\x7f\xff\xff", "set " + edge + "="},
		{"a wrong count", "\x14\x0a\x0a\x00\x00\x00\x02\x00\x81a\x02\xff", malformed},
		{"a wrong size of an item", "\x14\x0a\x0a\x00\x00\x00\x01\x00\x81a\x03\xff", malformed},
		{"an empty set", "\x02\x00", malformed},
		{"an empty list", "\x12\x01\x02" + listpackOf(), malformed},
		{"a member twice", "\x02\x02\x011\xc0\x01", malformed},
		{"a field twice", "\x10" + listpackOf("a", 1, "b", 1, "a", 2), malformed},
		{"a field without a value", "\x10" + listpackOf("a", 1, "b"), malformed},
		{"NaN", "\x05\x01\x01a\x01\x00\x00\x00\x00\x00\xf8\x7f", malformed},
		{"NaN as text", "\x11" + listpackOf("a", "nan"), malformed},
		{"Valkey's hash in a payload of Redis", "\x16\x01\x01a\x01b" + strings.Repeat("\xff", 8), malformed},
		{"an unknown type", "\x63\x01a", malformed},
		{"a reference before the start", "\x00\xc3\x04\x04\x00a\x20\x01", malformed},
		{"an entry", node + listpackOf(1, 0, 1, "f", 0, 2, 0, 0, "v", 4) + "\x01\x01\x01\x00", "stream {1 1}[f v] last{1 1}"},
		{"an entry above the last id", node + listpackOf(1, 0, 1, "f", 0, 2, 0, 0, "v", 4) + "\x01\x01\x00\x00", malformed},
		{"an id twice", node + listpackOf(2, 0, 1, "f", 0, 2, 0, 0, "v", 4, 2, 0, 0, "v", 4) + "\x02\x01\x01\x00", malformed},
		{"a pending entry", group + "\x01\x01c" + time + "\x01" + raw, "stream last{1 1} g{1 1} {1 1}:c,5,1"},
		{"a pending entry of nobody", group + "\x00", malformed},
		{"a pending entry of two", group + "\x02\x01c" + time + "\x01" + raw + "\x01d" + time + "\x01" + raw, malformed},
	} {
		if got := describe(Decode(sealed(c.body, versionRedis74), testLimit)); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestFooter(t *testing.T) {
	flipped := sealed("\x00\x01a", VersionRedis70)
	flipped[2]++
	for _, payload := range [][]byte{nil, flipped, sealed("\x00\x01a", maxVersion+1)} {
		if _, err := Decode(payload, testLimit); !errors.Is(err, ErrFooter) {
			t.Errorf("%q: %v", payload, err)
		}
	}
}

// repeated returns a compressed string of a byte that is repeated 1 + 264*steps times, with the length that it claims.
func repeated(steps int, claimed uint64) string {
	lzf := "\x00a" + strings.Repeat("\xe0\xff\x00", steps)
	return string(appendLength(appendLength([]byte{compressed}, uint64(len(lzf))), claimed)) + lzf
}

func TestRefusalAllocatesLittle(t *testing.T) {
	const million = "\x80\x00\x0f\x42\x40"
	name := strings.Repeat("n", 100_000)
	shared := []any{20, 0, 1, name, 0}
	for i := range 20 {
		shared = append(shared, 2, 0, i, "v", 4)
	}
	for _, c := range []struct {
		name, body string
		want       error
	}{
		{"a claimed length", "\x00" + million + "a", ErrMalformed},
		{"a claimed count", "\x01" + million + "\x01a", ErrMalformed},
		{"a claimed expansion", "\x00" + repeated(1, 1_000_000), ErrMalformed},
		{"a real expansion", "\x00" + repeated(10_000, 2_640_001), ErrTooLarge},
		{"many expansions", "\x01\x05" + strings.Repeat(repeated(1000, 264_001), 5), ErrTooLarge},
		{"many elements", "\x01" + million + strings.Repeat("\x00", 1_000_000), ErrTooLarge},
		{"a long name in many entries", "\x0f\x01\x10" + string(appendRawID(nil, ID{1, 1})) + listpackOf(shared...), ErrTooLarge},
	} {
		payload := sealed(c.body, VersionRedis70)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := Decode(payload, testLimit)
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; !errors.Is(err, c.want) || used > 32<<10 {
			t.Errorf("%s: %v, with %d bytes allocated", c.name, err, used)
		}
	}
}

func TestLongStream(t *testing.T) {
	s := &Stream{LastID: ID{math.MaxUint64, math.MaxUint64}, EntriesAdded: 1000}
	for i, size := range slices.Concat(make([]int, 250), []int{63, 64, 125, 126, 4095, 4096, 16377, 16378, 16379}) {
		id := ID{uint64(i) * uint64(i) << (i / 6), uint64(1+i%3) << (i % 62)}
		s.Entries = append(s.Entries, Entry{id, [][]byte{{byte(i / 7)}, make([]byte, size)}})
	}
	checkRoundTrip(t, &Value{Type: TypeStream, Stream: s})
}

// The input is sealed anew, since hardly any would pass the checksum.
func FuzzDecode(f *testing.F) {
	for _, g := range goldens(f) {
		end := len(g.payload) - footerLen
		f.Add(g.payload[:end], binary.LittleEndian.Uint16(g.payload[end:]) == uint16(versionValkey9))
	}
	f.Fuzz(func(t *testing.T, body []byte, valkey bool) {
		version := versionRedis88
		if valkey {
			version = versionValkey9
		}
		if v, err := Decode(sealed(body, version), testLimit); err == nil {
			checkRoundTrip(t, v)
		}
	})
}
