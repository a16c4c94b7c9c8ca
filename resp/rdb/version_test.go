package rdb

import (
	"errors"
	"strings"
	"testing"
)

const endOfFile = "\xff\x00\x00\x00\x00\x00\x00\x00\x00"

func TestPayloadsOfLaterVersions(t *testing.T) {
	const hash, malformed = "hash 7=1 name=ann", "rdb: the value is malformed"
	packedNames, plainNames := "\x00"+listpackOf(7, "name"), "\x01\x02\xc0\x07\x04name"
	for _, c := range []struct {
		name, body string
		version    Version
		want       string
	}{
		{"packed names and values", "\x1d" + packedNames + listpackOf(9, 1, "ann"), 15, hash},
		{"packed values", "\x1d" + plainNames + listpackOf(0, 1, "ann"), 15, hash},
		{"packed names", "\x1f" + packedNames + "\xc0\x01\x03ann", 15, hash},
		{"plain names and values", "\x1f" + plainNames + "\x011\x03ann", 15, hash},
		{"too few values", "\x1d" + plainNames + listpackOf(0, 1), 15, malformed},
		{"too many values", "\x1d" + plainNames + listpackOf(0, 1, 2, 3), 15, malformed},
		{"a name twice", "\x1f\x01\x02\x01a\x01a\x00\x00", 15, malformed},
		{"no names", "\x1f\x01\x00", 15, malformed},
		{"a template of a file", "\x20\x00\x01a", 15, malformed},
		{"a release candidate", "\x16\x02\x00\x01a\x01x\x81\x00\x00\x04\x00\x00\x00\x00\x00\x01b\x01y", 12, "hash a=x b=y@4398046511104"},
		{"a release candidate's listpack", "\x17" + listpackOf("b", "y", 77, "a", "x", 0), 12, "hash a=x b=y@77"},
		{"a release candidate's negative expiry", "\x16\x01\x81" + strings.Repeat("\xff", 8) + "\x01a\x01x", 12, malformed},
		{"a later Redis", "\x00\x01a", 16, "string a"},
		{"a later Valkey", "\x16\x01\x01a\x01b" + strings.Repeat("\xff", 8), 81, "hash a=b"},
		{"a later type", "\x30\x01a", 18, "rdb: the payload holds the unknown RDB type 48"},
		{"Valkey numbers its types itself", "\x1f" + plainNames + "\x011\x03ann", 81, "rdb: the payload holds the unknown RDB type 31"},
	} {
		payload := sealed(c.body, c.version)
		if got := describe(Decode(payload, testLimit)); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
		for r, err := range Parts(payload) {
			if got := describe(r.Value, err); got != c.want {
				t.Errorf("%s, in parts: got %s, want %s", c.name, got, c.want)
			}
		}
	}
}

func TestOnlyLaterPayloadsMayLackTheChecksum(t *testing.T) {
	for version, want := range map[Version]error{VersionRedis70: ErrFooter, versionRedis810: nil, versionValkey9: ErrFooter} {
		payload := sealed("\x00\x01a", version)
		clear(payload[len(payload)-8:])
		if _, err := Decode(payload, testLimit); !errors.Is(err, want) {
			t.Errorf("version %d: %v", version, err)
		}
	}
}

func TestFileWithHashTemplates(t *testing.T) {
	const head = "REDIS0015" + "\xf2\x00\x01\x01x" + "\xf2\x05\x03\x01a\x01b\x02cc"
	for items, want := range map[string]string{
		"\x1e\x01k" + listpackOf(5, 1, "v", 3) + "\x20\x01l\x00\x01y" + "\x20\x01m\x05\x011\x012\x013": "0/k hash a=1 b=v cc=3; 0/l hash x=y; 0/m hash a=1 b=2 cc=3",

		"\x20\x01k\x04\x01y": `offset 28, key "k" in database 0: the value is malformed`,
		"\xf2\x00\x01\x01y":  "offset 29: the value is malformed",
	} {
		file := []byte(head + items + endOfFile)
		for _, f := range []*File{fileOf(file), inTinyParts(file)} {
			if got := strings.Join(listing(readAll(f)), "; "); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		}
	}
}

// oldStream returns a stream of Redis 5 with the entries 1-1 to 1-3, up to its groups.
func oldStream(length byte) string {
	entries := listpackOf(3, 0, 1, "f", 0, 2, 0, 0, "v", 4, 2, 0, 1, "v", 4, 2, 0, 2, "v", 4)
	return "\x0f\x01\x10" + string(appendRawID(nil, ID{1, 1})) + entries + string([]byte{length, 1, 3})
}

func TestStreamWithAWrongLengthKeepsItsEntries(t *testing.T) {
	for _, length := range []byte{2, 3, 5} {
		for r, err := range Parts(sealed(oldStream(length)+"\x00", versionRedis5)) {
			if err != nil || len(r.Value.Stream.Entries) != 3 || (r.Notice == "") != (length == 3) {
				t.Fatalf("length %d: %+v, %v", length, r, err)
			}
			checkRoundTrip(t, r.Value)
		}
	}
}

func TestEntriesReadOfOldGroups(t *testing.T) {
	for last, want := range []int64{0, 1, -1, 3, -1} {
		group := "\x01\x01g" + string([]byte{1, byte(last), 0, 0})
		v, err := Decode(sealed(oldStream(3)+group, versionRedis5), testLimit)
		if err != nil {
			t.Fatal(err)
		}
		if got := v.Stream.Groups[0].EntriesRead; got != want {
			t.Errorf("a group at 1-%d has read %d entries, want %d", last, got, want)
		}
	}
}

func TestReleasedEntriesGetAConsumer(t *testing.T) {
	const times = "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"
	id := func(seq uint64) string { return string(appendRawID(nil, ID{1, seq})) }
	pending := "\x03" + id(1) + times[:8] + "\x01" + id(2) + times[:8] + "\x01" + id(3) + times[:8] + "\x01"
	head := "\x1b" + oldStream(3)[1:] + "\x01\x01\x00\x00\x03" + "\x01\x01g\x01\x03\x03" + pending
	for _, c := range []struct{ consumer, released, want string }{
		{"z", "\x02" + id(3) + id(1), "{1 1}:(released),0,1 {1 2}:z,0,1 {1 3}:(released),0,1"},
		{ReleasedConsumer, "\x02" + id(3) + id(1), "{1 1}:(released),0,1 {1 2}:(released),0,1 {1 3}:(released),0,1"},
		{"z", "\x01" + id(1), "malformed"},
		{"z", "\x03" + id(1) + id(2) + id(3), "malformed"},
	} {
		body := head + "\x01" + string(AppendText(nil, c.consumer)) + times + "\x01" + id(2) + c.released + "\x40\x64\x40\x64\x00\x00\x00"
		v, err := Decode(sealed(body, versionRedis88), testLimit)
		if got := describe(v, err); !strings.HasSuffix(got, c.want) {
			t.Errorf("got %s, want %s", got, c.want)
		}
		if err != nil {
			continue
		}
		checkRoundTrip(t, v)
		file := []byte("REDIS0014" + body[:1] + "\x01k" + body[1:] + endOfFile)
		got := strings.Join(listing(readAll(inTinyParts(file))), "; ")
		if !strings.Contains(got, c.want) {
			t.Errorf("in parts: got %s, want %s", got, c.want)
		}
	}
}
