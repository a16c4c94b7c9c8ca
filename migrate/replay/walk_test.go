package replay

import (
	"strings"
	"testing"

	"github.com/rondokv/rondo/migrate/dumpfile"
	"github.com/rondokv/rondo/migrate/selection"
	"github.com/rondokv/rondo/resp/rdb"
)

type idleVisitor struct{}

func (idleVisitor) record(string, rdb.Record) error { return nil }
func (idleVisitor) command(command) error           { return nil }

func TestAOFMustNotBuildOnASkippedBitmap(t *testing.T) {
	const preamble = "REDIS0017\x21\x01b\x00\x00\xff\x00\x00\x00\x00\x00\x00\x00\x00"
	for key, stops := range map[string]bool{"b": true, "s": false} {
		input, err := dumpfile.Open("-", strings.NewReader(preamble+"*4\r\n$6\r\nSETBIT\r\n$1\r\n"+key+"\r\n$1\r\n7\r\n$1\r\n1\r\n"))
		if err != nil {
			t.Fatal(err)
		}
		r := run{input: input}
		err = r.walk(t.Context(), idleVisitor{}, func(selection.Unsupported) {}, func(int64) {})
		input.Close()
		if (err != nil) != stops || stops && !strings.Contains(err.Error(), "was skipped") {
			t.Errorf("SETBIT %s: %v", key, err)
		}
	}
}
