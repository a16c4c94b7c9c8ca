package command_test

import (
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/memstore"
	"github.com/rondokv/rondo/test/servertest"
)

// sessionBytes is the length of a session. It is below the 16 KiB from which every string has a row of its own.
const sessionBytes = 8000

// The units of cost that show a copy of a value.
const bytesRead, bytesWritten, bytesSent = 1, 4, 6

// onEachCostCluster runs fn standalone and on three nodes.
func onEachCostCluster(t *testing.T, fn func(*costRun)) {
	for _, shape := range []costCluster{{"standalone", 1, 1}, {"cluster", 3, 3}} {
		t.Run(shape.name, func(t *testing.T) {
			stores := make([]*memstore.Locked, shape.nodes)
			for i := range stores {
				stores[i] = memstore.WithLock(memstore.New())
			}
			costSetup{costCluster: shape, key: readCostKeys(t)[0]}.start(t, stores, 0, 0, fn)
		})
	}
}

// costOf runs one command, which must succeed.
func (r *costRun) costOf(run servertest.Runner, command string) cost {
	r.take()
	if reply := run(r.client, strings.Fields(command))[0]; reply.IsError() {
		r.t.Errorf("%.40s: %s", command, reply.Str)
	}
	return r.finish()
}

func TestRenewalCopiesNoString(t *testing.T) {
	session := strings.Repeat("s", sessionBytes)
	ways := map[string]servertest.Runner{"plain": servertest.Plainly, "MULTI": servertest.InMulti, "script": inScript}
	onEachCostCluster(t, func(r *costRun) {
		for way, run := range ways {
			r.costOf(servertest.Plainly, "SET {c}K "+session+" EX 1000")
			for _, command := range []string{"EXPIRE {c}K 2000", "GETEX {c}K EX 3000", "PERSIST {c}K", "PEXPIREAT {c}K 9000000000000", "GETEX {c}K PERSIST"} {
				c := r.costOf(run, command)
				needsNone := way != "script" && !strings.HasPrefix(command, "GETEX")
				if c[bytesWritten] >= sessionBytes || c[bytesSent] >= sessionBytes || needsNone && c[bytesRead] >= sessionBytes {
					r.t.Errorf("%s (%s) reads %d bytes, writes %d and sends %d", command, way, c[bytesRead], c[bytesWritten], c[bytesSent])
				}
			}
			r.client.Want("OK", "CONSISTENCY", "ALL")
			r.client.Want(`"`+session+`"`, "GET", "{c}K")
			r.client.Want(":-1", "TTL", "{c}K")
			r.client.Want("OK", "CONSISTENCY", "QUORUM")
		}
	})
}

// Each replica rewrites the field's row, but gets only its expiry.
func TestRenewalSendsNoField(t *testing.T) {
	session := strings.Repeat("s", sessionBytes)
	onEachCostCluster(t, func(r *costRun) {
		r.costOf(servertest.Plainly, "HSET {c}K f "+session)
		for _, command := range []string{"HEXPIRE {c}K 2000 FIELDS 1 f", "HGETEX {c}K EX 3000 FIELDS 1 f", "HPERSIST {c}K FIELDS 1 f"} {
			c := r.costOf(servertest.Plainly, command)
			if c[bytesWritten] >= int64(r.setup.replicas+1)*sessionBytes || c[bytesSent] >= sessionBytes {
				r.t.Errorf("%s writes %d bytes and sends %d", command, c[bytesWritten], c[bytesSent])
			}
		}
		r.client.Want("OK", "CONSISTENCY", "ALL")
		r.client.Want(`"`+session+`"`, "HGET", "{c}K", "f")
		r.client.Want("[:-1]", "HTTL", "{c}K", "FIELDS", "1", "f")
	})
}
