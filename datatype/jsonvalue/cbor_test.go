package jsonvalue

import (
	"encoding/hex"
	"errors"
	"strings"
	"testing"
)

// cborCases are constructed from RFC 8949, RFC 8746 and the tags of src/cbor.rs in github.com/RedisJSON/ijson. No server has written them.
func cborCases() [][2]string {
	return [][2]string{
		{"a3 617a 01 6161 a0 60 80", `{"z":1,"a":{},"":[]}`},
		{"85 f4 f5 f6 64c3a9220a 20", `[false,true,null,"é\"\n",-1]`},
		{"83 1bffffffffffffffff 3b7fffffffffffffff 1903e8", `[18446744073709551615,-9223372036854775808,1000]`},
		{"85 02 f94000 f98000 fa3dcccccd fb3fb999999999999a", `[2,2.0,-0.0,0.10000000149011612,0.1]`},
		{"9818" + strings.Repeat("00", 24), "[" + strings.Repeat("0,", 23) + "0]"},
		{"d840 42 01ff", `[1,255]`}, {"d848 42 01ff", `[1,-1]`}, {"d848 40", `[]`},
		{"d845 42 feff", `[65534]`}, {"d84d 44 feff0201", `[-2,258]`},
		{"d846 44 feffffff", `[4294967294]`}, {"d84e 44 feffffff", `[-2]`},
		{"d847 48 feffffffffffffff", `[18446744073709551614]`}, {"d84f 48 feffffffffffffff", `[-2]`},
		{"d854 46 003c b15c 0180", `[1.0,300.25,-5.960464477539063e-8]`}, {"da00010000 44 c03f 80c7", `[1.5,-65536.0]`},
		{"d855 44 cdcccc3d", `[0.10000000149011612]`}, {"82 d856 48 9a9999999999b93f 07", `[[0.1],7]`},
		{strings.Repeat("81", MaxDepth-1) + "80", strings.Repeat("[", MaxDepth) + strings.Repeat("]", MaxDepth)},
	}
}

func unhex(t testing.TB, text string) []byte {
	t.Helper()
	data, err := hex.DecodeString(strings.ReplaceAll(text, " ", ""))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestTextOfCBOR(t *testing.T) {
	for _, c := range cborCases() {
		data, want := unhex(t, c[0]), c[1]
		if got, err := TextOfCBOR(data, len(want)); string(got) != want || err != nil {
			t.Errorf("%s: %s (%v), want %s", c[0], got, err, want)
		}
		if _, err := TextOfCBOR(data, len(want)-1); !errors.Is(err, ErrTextLimit) {
			t.Errorf("%s over the limit: %v", c[0], err)
		}
		for n := range data {
			if got, err := TextOfCBOR(data[:n], len(want)); err == nil {
				t.Errorf("the first %d bytes of %s: %s", n, c[0], got)
			}
		}
	}
}

func TestInvalidCBOR(t *testing.T) {
	for why, data := range map[string]string{
		"trailing bytes": "01 01", "a number as a name": "a1 01 01", "bytes": "41 00", "invalid UTF-8": "61 ff", "a simple value": "f0",
		"NaN": "f97e00", "infinity in an array": "d854 42 007c", "below 64 bits": "3bffffffffffffffff", "an indefinite length": "9f ff",
		"a claimed length": "9a7fffffff 00", "claimed bytes": "d840 5b7fffffffffffffff 00", "half a number": "d855 42 0000",
		"a big-endian array": "d841 42 0001", "a tag without bytes": "d840 81 01", "too deep": strings.Repeat("81", MaxDepth) + "80",
	} {
		if got, err := TextOfCBOR(unhex(t, data), 1000); err == nil || errors.Is(err, ErrTextLimit) {
			t.Errorf("%s: %s (%v)", why, got, err)
		}
	}
}

// FuzzCBOR checks that every result is JSON within the limit.
func FuzzCBOR(f *testing.F) {
	for _, c := range cborCases() {
		f.Add(unhex(f, c[0]))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		const limit = 1000
		text, err := TextOfCBOR(data, limit)
		if err != nil {
			return
		}
		if _, err := Parse(text); len(text) > limit || err != nil && !errors.Is(err, ErrDepth) {
			t.Errorf("%x becomes %s: %v", data, text, err)
		}
	})
}
