package aof

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"testing/iotest"
)

func encode(args ...string) string {
	s := fmt.Sprintf("*%d\r\n", len(args))
	for _, a := range args {
		s += fmt.Sprintf("$%d\r\n%s\r\n", len(a), a)
	}
	return s
}

func texts(args [][]byte) (s []string) {
	for _, a := range args {
		s = append(s, string(a))
	}
	return s
}

func TestCommandsAndOffsets(t *testing.T) {
	steps := []struct {
		before string
		args   []string
	}{
		{"", []string{"SELECT", "0"}},
		{"#TS:1700000000\r\n", []string{"SET", "", "a\r\n*1\r\n"}},
		{"\n\n\r\n#" + strings.Repeat("x", 100) + "\n", []string{"PING"}},
		{"", []string{"SET", "k", strings.Repeat("v", 5*firstRead)}},
	}
	var input string
	for _, s := range steps {
		input += s.before + encode(s.args...)
	}
	for _, in := range []io.Reader{strings.NewReader(input), iotest.OneByteReader(strings.NewReader(input)), iotest.DataErrReader(strings.NewReader(input))} {
		r, at := NewReaderAt(bufio.NewReaderSize(in, 16), 100), int64(100)
		var kept [][][]byte
		for i, s := range steps {
			start := at + int64(len(s.before))
			at = start + int64(len(encode(s.args...)))
			args, err := r.Next()
			if err != nil || r.Start() != start || r.Offset() != at {
				t.Fatalf("command %d: from %d to %d, %v; want from %d to %d", i, r.Start(), r.Offset(), err, start, at)
			}
			kept = append(kept, args)
		}
		for i, s := range steps {
			if !reflect.DeepEqual(texts(kept[i]), s.args) {
				t.Errorf("command %d: %.40q", i, kept[i])
			}
		}
		if _, err := r.Next(); !errors.Is(err, io.EOF) {
			t.Errorf("at the end: %v", err)
		}
	}
}

func TestEveryCutIsTruncation(t *testing.T) {
	first := encode("PING")
	for _, last := range []string{encode("SET", "key", "0123456789"), "#TS:1\r\n"} {
		for n := 1; n < len(last); n++ {
			r := NewReader(bufio.NewReader(strings.NewReader(first + last[:n])))
			if _, err := r.Next(); err != nil {
				t.Fatal(err)
			}
			for range 2 {
				_, err := r.Next()
				var e *Error
				if !errors.As(err, &e) || !errors.Is(err, ErrTruncated) || errors.Is(err, io.EOF) || e.Offset != int64(len(first)) || r.Offset() != e.Offset {
					t.Fatalf("%q: %v at %d", last[:n], err, r.Offset())
				}
			}
		}
	}
}

func TestMalformed(t *testing.T) {
	for input, want := range map[string]string{
		"SET k v\r\n":                       `found 'S' instead of '*'`,
		"\x00\x00":                          `found '\x00'`,
		"*0\r\n":                            "claims 0 arguments",
		"*-1\r\n":                           "not a length",
		"*\r\n":                             "not a length",
		"*1\rx":                             "not a length",
		"*1\n$4\nPING\n":                    "LF instead of CRLF",
		"*1\r\n:4\r\n":                      `found ':' instead of '$'`,
		"*1\r\n$3\r\nPING\r\n":              "not followed by CRLF",
		"*99999999999\r\n":                  "claims 99999999999 arguments",
		"*1\r\n$9223372036854775807\r\n":    "2 GiB at most",
		"*1\r\n$" + strings.Repeat("1", 40): "not a length",
	} {
		_, err := NewReader(bufio.NewReader(strings.NewReader(input))).Next()
		if !errors.Is(err, ErrMalformed) || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v; want %q", input, err, want)
		}
	}
}

// A replica must apply a command although the master then stays silent.
func TestReadsNothingAfterACommand(t *testing.T) {
	broken := errors.New("read too far")
	r := NewReader(bufio.NewReader(io.MultiReader(strings.NewReader(encode("PING")), iotest.ErrReader(broken))))
	if _, err := r.Next(); err != nil {
		t.Fatal(err)
	}
	if _, err := r.Next(); !errors.Is(err, broken) || errors.Is(err, ErrTruncated) {
		t.Fatal(err)
	}
}

// checkAllocation fails if f allocates much more than its input could need.
func checkAllocation(t *testing.T, inputBytes int, f func()) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; used > 1<<20+200*uint64(inputBytes) {
		t.Fatalf("%d bytes allocated for an input of %d bytes", used, inputBytes)
	}
}

func FuzzReader(f *testing.F) {
	f.Add([]byte(encode("SET", "k", "v") + "#TS:1\r\n\n" + encode("DEL", "")))
	f.Add([]byte("*1\r\n$100000000\r\n" + strings.Repeat("x", 1000)))
	f.Add([]byte("*10000000\r\n$1\r\nx\r\n"))
	f.Fuzz(func(t *testing.T, input []byte) {
		checkAllocation(t, len(input), func() {
			r := NewReader(bufio.NewReader(bytes.NewReader(input)))
			for {
				args, err := r.Next()
				if errors.Is(err, io.EOF) && r.Offset() != int64(len(input)) {
					t.Fatalf("the end at %d of %d", r.Offset(), len(input))
				}
				if err != nil {
					return
				}
				again := fmt.Appendf(nil, "*%d\r\n", len(args))
				for _, a := range args {
					again = fmt.Appendf(again, "$%d\r\n%s\r\n", len(a), a)
				}
				if raw := input[r.Start():r.Offset()]; !bytes.Equal(raw, again) {
					t.Fatalf("%q was read as %q", raw, args)
				}
			}
		})
	})
}
