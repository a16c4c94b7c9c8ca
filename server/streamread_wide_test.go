package server

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/engine/testseed"
)

// A blocked read of many streams shows a whole transaction, although its streams wake the reader one by one.
func TestBlockedReadOfManyStreamsShowsAWholeTransaction(t *testing.T) {
	for read, id := range map[string]string{"XREAD": " $", "XREAD COUNT 1": " $", "XREADGROUP GROUP g c": " >"} {
		synctest.Test(t, func(t *testing.T) {
			w := newSettledTown(t, 3, 3)
			reader, writer := w.dial(0), w.dial(0)
			streams := append(strings.Fields("a b c d e f g h"), w.tagAt(0), w.tagAt(1))
			for _, name := range streams {
				writer.want("OK", "XGROUP", "CREATE", name, "g", "$", "MKSTREAM")
			}
			for range testseed.Size(20, 6) {
				reader.sendAll(read + " BLOCK 0 STREAMS " + strings.Join(streams, " ") + strings.Repeat(id, len(streams)))
				synctest.Wait()
				writer.pipelined("MULTI; XADD " + w.tagAt(0) + " * f v; XADD " + w.tagAt(1) + " * f v; EXEC")
				if reply, err := reader.read(); err != nil || len(reply.Elems) != 2 {
					t.Fatalf("%s: %s, %v; want both streams", read, show(reply), err)
				}
			}
		})
	}
}

// A blocked XREAD passes over a key that has become another type, and returns all other streams.
func TestBlockedReadBesideAnotherType(t *testing.T) {
	onEachLayout(t, func(t *testing.T, _ bool, dial func(int) *client) {
		reader, writer := dial(0), dial(1)
		reader.sendAll("XREAD BLOCK 0 STREAMS {t}a {t}b {t}c $ $ $")
		synctest.Wait()
		writer.pipelined("MULTI; SET {t}a v; XADD {t}b * f v; XADD {t}c * f v; EXEC")
		if reply, err := reader.read(); err != nil || len(reply.Elems) != 2 {
			t.Fatalf("%s, %v; want both streams", show(reply), err)
		}
	})
}

// A transaction delivers the entries of two streams again, over the tombstones of their pending rows.
func TestGroupReadOfTwoRewoundStreamsEnds(t *testing.T) {
	onEachLayout(t, func(t *testing.T, _ bool, dial func(int) *client) {
		c := dial(0)
		for _, name := range []string{"{t}a", "{t}b"} {
			c.want("OK", "XGROUP", "CREATE", name, "g", "0", "MKSTREAM")
			ids := strings.Fields("1 2 3 4 5 6 7 8 9 10 11 12")
			for _, id := range ids {
				c.do("XADD", name, id, "f", strings.Repeat("v", 400)) // too long to be packed
			}
			c.do("XREADGROUP", "GROUP", "g", "c", "STREAMS", name, ">")
			c.wantPipelined(":12; OK", "XACK "+name+" g "+strings.Join(ids, " ")+"; XGROUP SETID "+name+" g 0")
		}
		c.pipelined("MULTI; XADD {t}a * f v; XADD {t}b * f v; XREADGROUP GROUP g c STREAMS {t}a {t}b > >; EXEC")
		c.wantPipelined(":1; :1", "XACK {t}a g 12; XACK {t}b g 12")
	})
}
