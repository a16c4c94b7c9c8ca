package server

import (
	"strconv"
	"strings"
	"testing"
)

func TestInfoCountsChangesAndSocketCalls(t *testing.T) {
	r := newRig(t)
	c := r.dialForward()
	for _, line := range []string{
		"SET k v", "GET k", "INCR k", "MULTI", "DEL k", "EXEC", "CONFIG RESETSTAT", "EVAL redis.call('set','k',1) 0", "PING", "PING",
	} {
		c.do(strings.Fields(line)...)
	}
	_, fields := infoFields(t, c.do("INFO").Str)
	for name, want := range map[string]int{"rdb_changes_since_last_save": 3, "total_reads_processed": 4, "total_writes_processed": 4} {
		if fields[name] != strconv.Itoa(want) {
			t.Errorf("%s:%s, want %d", name, fields[name], want)
		}
	}
}

func TestVersionInScripts(t *testing.T) {
	r := newRig(t)
	r.dialForward().want(`["7.4.7" "00070407"]`, "EVAL", "return {redis.REDIS_VERSION, bit.tohex(redis.REDIS_VERSION_NUM)}", "0")
}
