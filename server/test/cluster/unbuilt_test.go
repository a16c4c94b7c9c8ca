package cluster_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster/ring"
	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
)

func startWithLogs(t *testing.T) *servertest.Cluster {
	withSyncer := func(o *server.Options) { o.Log = server.NewLogSyncer(1, nil) }
	return servertest.StartCluster(t, servertest.ClusterOptions{Nodes: 3, Replicas: 3, Logs: true}, withSyncer)
}

func refusalOf(e ring.UnbuiltError) string { return "-ERR " + e.Error() }

func TestLogsRefuseWhatIsNotBuilt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, several := startWithLogs(t).Dial(0), refusalOf(ring.ErrLogsSeveralSlots)
		c.WantPipelined("OK; :1", "SET a 1; RPUSH list x")
		for _, command := range []string{
			"MSET a 2 b 2", "MGET a b", "DEL a b", "EXISTS a b", "RENAME a b", "AT LINEAR MGET a b", "AT ONE RENAME a b",
			"BLPOP list b 0", "BLPOP b c 0", "BLMOVE b c LEFT LEFT 0", "AT ONE BLMOVE b c LEFT LEFT 0", "XREAD BLOCK 0 STREAMS b c $ $",
		} {
			c.Want(several, strings.Fields(command)...)
		}
		c.Want(several, "EVAL", "redis.call('SET', KEYS[1], 2) redis.pcall('SET', 'b', 2)", "1", "a")
		c.Want(several, "EVAL", "redis.call('SET', KEYS[1], 2) return redis.call('DBSIZE')", "1", "a")
		if reply := c.Exec("SET a 2", "SET b 2"); !strings.Contains(reply.Str, ring.ErrLogsSeveralSlots.Error()) {
			t.Errorf("EXEC has returned %v", reply)
		}
		c.Want(refusalOf(ring.ErrLogsWaitAOF), "WAITAOF", "1", "1", "0")
		c.Want("OK", "REPLCONF", "capa", "eof", "rdb-only", "1")
		c.Want(refusalOf(ring.ErrLogsExport), "SYNC")
		c.WantPipelined(`"1"; :0; :1`, "GET a; EXISTS b; LLEN list")
	})
}

func TestLogsRunEachSlotByItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startWithLogs(t)
		c := w.Dial(0)
		c.WantPipelined(`OK; "1"; :2; "2"; :1; "1"; :1; OK; OK; OK; OK`, "SET a 1; GET a; INCR a; GET a; INCR b; GET b; INCR c; SET d 1; SET e 1; SET f 1; SET g 1")
		c.WantPipelined(`"2"; "1"; "1"; "1"; "1"`, "GET a; GET b; GET c; GET d; GET e")
		c.WantPipelined(`OK; :2`, "AT ONE MSET h 1 i 1; AT ONE EXISTS h i")
		c.WantPipelined(`OK; :2`, "MSET {t}a 1 {t}b 1; EXISTS {t}a {t}b")
		const writes = 8
		operations, _ := costOf(w, func() {
			c.WantPipelined(":1; :1; :2; :2; :3; :3; :4; :4", strings.Repeat("; INCR {t}x; INCR {t}y", writes/2)[2:])
		})
		if operations < writes {
			t.Errorf("%d writes have shared %d operations", writes, operations)
		}
		if sent := w.Sent[peerwire.KindMultiRead].Load(); sent > 0 {
			t.Errorf("%d multi-reads were sent", sent)
		}
	})
}

func TestLogsListKeysAndWakeWaiters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startWithLogs(t)
		c, waiter := w.Dial(0), w.Dial(1)
		waiter.SendAll("BLPOP {q}1 {q}2 0")
		synctest.Wait()
		c.Want(":1", "RPUSH", "{q}2", "x")
		waiter.Next(`["{q}2" "x"]`)
		c.Want("OK", "SET", "a", "1")
		for command, want := range map[string]string{"DBSIZE": ":1", "KEYS *": `["a"]`, "RANDOMKEY": `"a"`, "SCAN 0": `["0" ["a"]]`} {
			barriers, _ := costOf(w, func() { waiter.Want(want, strings.Fields(command)...) })
			if barriers < w.Ring.Partitions() {
				t.Errorf("%s has run %d operations, want a barrier in each partition", command, barriers)
			}
		}
	})
}
