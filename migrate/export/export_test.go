package export

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/rondokv/rondo/resp/rdb"
	served "github.com/rondokv/rondo/server/export"
)

func TestOnlyAVerifiedFileGetsItsEnd(t *testing.T) {
	mark := bytes.Repeat([]byte("m"), served.MarkLen)
	file := func(note, value string, end func(*rdb.FileWriter) error) []byte {
		var b bytes.Buffer
		w := rdb.NewFileWriter(&b, rdb.Format{})
		if w.String(rdb.Key{Name: []byte("k")}, make([]byte, 3*tailLen)) != nil || w.Note(note, value) != nil || end(w) != nil {
			t.Fatal("no file")
		}
		return b.Bytes()
	}
	whole := file(served.SummaryNote, fmt.Sprintf(served.SummaryFormat, 1, 2, 3, rdb.TargetRedis8), (*rdb.FileWriter).Close)
	damaged := slices.Clone(whole)
	damaged[100]++
	reason := strings.Repeat("no disk ", 20)
	for want, sent := range map[string][]byte{
		"":                  slices.Concat(whole, mark),
		"checksum is wrong": slices.Concat(damaged, mark),
		"connection ended":  slices.Concat(whole, mark[1:]),
		"without a summary": slices.Concat(file("other", "", (*rdb.FileWriter).Close), mark),
		reason:              file(served.FailureNote, reason, (*rdb.FileWriter).Flush),
	} {
		for _, reader := range []func(io.Reader) io.Reader{iotest.OneByteReader, iotest.DataErrReader} {
			var out bytes.Buffer
			s, err := receive(reader(bytes.NewReader(sent)), mark, &out, nil)
			if want == "" {
				written := rdb.Written{Keys: 1, Libraries: 2, Dropped: 3, Target: rdb.TargetRedis8}
				if err != nil || s != (Summary{written, int64(len(whole))}) || !bytes.Equal(out.Bytes(), whole) {
					t.Errorf("%+v, %v", s, err)
				}
			} else if err == nil || !strings.Contains(err.Error(), want) || out.Len() > len(whole)-checksumLen {
				t.Errorf("%q: %d bytes, %v", want, out.Len(), err)
			}
		}
	}
}
