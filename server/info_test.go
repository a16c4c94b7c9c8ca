package server_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/info"
	"github.com/rondokv/rondo/test/servertest"
)

// avg_ttl follows the mean of the keys that expire, separately for each database.
func TestTTLMeans(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t)
		c := r.DialForward()
		c.Want("OK", "SET", "forever", "v")
		c.Want("OK", "SET", "a", "v", "EX", "1000")
		c.Want("OK", "SET", "b", "v", "EX", "3000")
		c.Want("OK", "SELECT", "3")
		c.Want("OK", "SET", "a", "v", "EX", "50")
		src := r.Srv.InfoSources()
		src.Node = fromFirst{src.Node}
		reporter := info.New(src)
		reporter.Sample()
		text := reporter.Info(info.Request{Sections: [][]byte{[]byte("keyspace")}}).Str
		m := map[int]int64{}
		for _, line := range strings.Fields(strings.TrimPrefix(text, "# Keyspace")) {
			var db, count int
			var ttl int64
			if _, err := fmt.Sscanf(line, "db%d:keys=%d,expires=%d,avg_ttl=%d", &db, &count, &count, &ttl); err != nil {
				t.Fatalf("%q: %v", line, err)
			}
			m[db] = ttl
		}
		for db, want := range map[int]int64{0: 2_000_000, 1: 0, 3: 50_000} {
			if got := m[db]; got > want || got < want-40_000 && want > 0 {
				t.Errorf("database %d: %d ms, want about %d", db, got, want)
			}
		}
	})
}

// fromFirst always samples from the first slot on.
type fromFirst struct{ info.Node }

func (f fromFirst) SampleTTLs(_ object.Slot, limit int, fn func(uint8, int64)) error {
	return f.Node.SampleTTLs(0, limit, fn)
}
