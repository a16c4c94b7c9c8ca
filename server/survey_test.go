package server

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

const roomCount = 2 * ManyKeys

// eachRoom joins a text for each room, with the room's name in place of each @.
func eachRoom(text, separator string) string {
	all := make([]string, roomCount)
	for i := range all {
		all[i] = strings.ReplaceAll(text, "@", fmt.Sprint("room", i))
	}
	return strings.Join(all, separator)
}

// readRooms returns a blocking read of all rooms from one id; XREADGROUP for >.
func readRooms(id string) string {
	read := "XREAD"
	if id == ">" {
		read = "XREADGROUP GROUP g c"
	}
	return read + " BLOCK 20000 STREAMS " + eachRoom("@", " ") + " " + eachRoom(id, " ")
}

// inRooms runs a test on a cluster whose rooms have the entry 1-0, and a group that has passed it. Some rooms are too large to be packed.
func inRooms(t *testing.T, name string, nodes int, test func(t *testing.T, w *town, reader, writer *client)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			w := newSettledTown(t, nodes, 3)
			reader, writer := w.dial(0), w.dial(1)
			reader.want("OK", "SELECT", "3")
			writer.want("OK", "SELECT", "3")
			for i := range roomCount {
				writer.pipelined(fmt.Sprintf("XADD room%d 1 f v%s; XGROUP CREATE room%[1]d g $", i, strings.Repeat("v", i%2*5000)))
			}
			reader.wantPipelined("nilarray", strings.Replace(readRooms(">"), "20000", "1", 1))
			<-time.After(time.Second)
			test(t, w, reader, writer)
		})
	})
}

// A client that blocks on many keys starts no operation for the keys that stay quiet, neither while it is idle nor for an element.
func TestQuietKeysCostNoOperations(t *testing.T) {
	const add = "XADD room7 2 f v"
	entry := "[" + oneEntry("room7", "2-0") + "]"
	for name, c := range map[string]struct{ block, write, reply string }{
		"ids":     {readRooms("1"), add, entry},
		"last":    {readRooms("$"), add, entry},
		"group":   {readRooms(">"), add, entry},
		"missing": {"XREAD BLOCK 0 STREAMS " + eachRoom("no@", " ") + " " + eachRoom("$", " "), "XADD noroom7 2 f v", "[" + oneEntry("noroom7", "2-0") + "]"},
		"pop":     {"BLPOP " + eachRoom("@:list", " ") + " 0", "RPUSH room7:list v", `["room7:list" "v"]`},
	} {
		for _, nodes := range []int{3, 5} {
			if nodes > 3 && testing.Short() {
				continue
			}
			inRooms(t, fmt.Sprint(name, nodes), nodes, func(t *testing.T, w *town, reader, writer *client) {
				operations := func() int64 { return w.sent[peerwire.KindRead].Load() + w.sent[peerwire.KindForward].Load() }
				before := operations()
				reader.sendAll(c.block)
				<-time.After(2500 * time.Millisecond)
				written := time.Now()
				writer.pipelined(c.write)
				reader.next(c.reply)
				if n := operations() - before; n > roomCount/4 || time.Since(written) > RefreshEvery/4 {
					t.Errorf("%d reads and forwards; the reply took %v", n, time.Since(written))
				}
			})
		}
	}
}

// The reader gets all streams of a transaction, although only one of them wakes it.
func TestSurveyFindsTheRestOfATransaction(t *testing.T) {
	for _, id := range []string{"1", ">"} {
		inRooms(t, id, 3, func(t *testing.T, w *town, reader, writer *client) {
			reader.sendAll(readRooms(id))
			synctest.Wait()
			w.lose.Store(new(func(_, _ object.NodeID, m peerwire.Message) bool { return m.Kind() == peerwire.KindAnswer }))
			near, far := roomAt(w, 1), roomAt(w, 2)
			writer.pipelined("MULTI; XADD " + near + " 2 f v; XADD " + far + " 2 f v; EXEC")
			if reply, err := reader.read(); err != nil || len(reply.Elems) != 2 {
				t.Errorf("%s, %v; want both streams", show(reply), err)
			}
		})
	}
}

// A stream that is quiet again by the second survey has not been quiet all the time.
func TestSurveyNoticesADeletedStream(t *testing.T) {
	inRooms(t, "deleted", 5, func(t *testing.T, w *town, reader, writer *client) {
		reader.sendAll(readRooms("1"))
		synctest.Wait()
		near, far := roomAt(w, 1), roomWhere(func(name string) bool { return !slices.Contains(w.replicas(name), 1) })
		deleted := make(chan struct{})
		w.lose.Store(new(func(_, _ object.NodeID, m peerwire.Message) bool {
			if survey, ok := m.(*peerwire.MultiRead); ok && len(survey.Slots) > 1 {
				<-deleted
			}
			return m.Kind() == peerwire.KindAnswer
		}))
		writer.pipelined("MULTI; XADD " + near + " 2 f v; XADD " + far + " 2 f v; EXEC")
		synctest.Wait()
		writer.want(":2", "DEL", near, far)
		<-time.After(50 * time.Millisecond) // all replicas have the deletion
		close(deleted)
		reader.next("nilarray")
	})
}

// roomAt returns a room whose primary is a node.
func roomAt(w *town, node int) string {
	return roomWhere(func(name string) bool { return int(w.replicas(name)[0]) == node })
}

func roomWhere(match func(name string) bool) string {
	for i := 0; ; i++ {
		if name := fmt.Sprint("room", i); match(name) {
			return name
		}
	}
}

// A survey hides no error and no effect of the command.
func TestSurveyKeepsReplies(t *testing.T) {
	inRooms(t, "replies", 3, func(t *testing.T, _ *town, reader, writer *client) {
		writer.want(":0", "XGROUP", "DELCONSUMER", "room3", "g", "c")
		reader.sendAll(readRooms(">"))
		<-time.After(15 * time.Second)
		for _, room := range []string{"room3", "room4"} {
			if all := writer.do("XINFO", "CONSUMERS", room, "g"); len(all.Elems) != 1 || all.Elems[0].Elems[5].Int > 100*roomCount+1000 {
				t.Errorf("the consumers of %s are %s", room, show(all))
			}
		}
		writer.want(":1", "XGROUP", "DESTROY", "room5", "g")
		reader.next("-" + string(resp.NoGroupToRead([]byte("room5"), []byte("g"))))

		if reply := reader.do(strings.Fields(readRooms("1") + "x")...); !reply.IsError() {
			t.Errorf("a wrong id got %s", show(reply))
		}
		reader.sendAll(strings.Replace(readRooms("$"), "room0", "room9", 1))
		synctest.Wait()
		writer.pipelined("SET room8 text; XADD room9 2 f v")
		reader.next("[" + oneEntry("room9", "2-0") + " " + oneEntry("room9", "2-0") + "]")
		reader.wantPipelined("-"+string(resp.ErrWrongType), readRooms("$"))
	})
}

// Reads of many streams work below QUORUM, without a node, and without replies to surveys.
func TestReadsOfManyStreamsInTrouble(t *testing.T) {
	for name, trouble := range map[string]func(w *town, reader *client){
		"weak": func(_ *town, reader *client) { reader.want("OK", "CONSISTENCY", "ONE") },
		"down": func(w *town, _ *client) { w.kill(2, 2) },
		"refused": func(w *town, _ *client) {
			w.refuse.Store(new(func(_ object.NodeID, m peerwire.Message) bool { return m.Kind() == peerwire.KindMultiRead }))
		},
	} {
		inRooms(t, name, 3, func(t *testing.T, w *town, reader, writer *client) {
			trouble(w, reader)
			for i, id := range []string{">", "$"} {
				reader.sendAll(readRooms(id))
				<-time.After(1500 * time.Millisecond)
				room := roomAt(w, 3)
				writer.do("XADD", room, fmt.Sprint(2+i), "f", "v")
				reader.next("[" + oneEntry(room, fmt.Sprint(2+i, "-0")) + "]")
			}
		})
	}
}

// XINFO of many groups reads the rows of the groups, and not the entries. Replicas compare one digest instead of the ranges of each group.
func TestInfoOfManyGroupsCostsItsReply(t *testing.T) {
	const groups, entries = 150, 4000
	for _, nodes := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			w := newSettledTown(t, nodes, nodes)
			c := w.dial(0)
			c.do("EVAL", fmt.Sprintf(`for i = 1, %d do redis.call('XADD', KEYS[1], i, 'f', 'v') end for i = 1, %d do
				redis.call('XGROUP', 'CREATE', KEYS[1], i, 0) redis.call('XREADGROUP', 'GROUP', i, 'c', 'COUNT', 1 + i %% 3, 'STREAMS', KEYS[1], '>') end`,
				entries, groups), "1", "s")
			c.want(fmt.Sprint(":", entries), "AT", "ALL", "XLEN", "s")
			synctest.Wait()
			var ranges atomic.Int64
			w.lose.Store(new(func(_, _ object.NodeID, m peerwire.Message) bool {
				if read, ok := m.(*peerwire.Read); ok && len(read.Keys) > 0 {
					ranges.Add(int64(len(read.Keys[0].Runs)))
				}
				return false
			}))
			before := w.rowsRead.Load()
			info := c.do("XINFO", "GROUPS", "s")
			if rows := w.rowsRead.Load() - before; rows > 20*groups || ranges.Load() > groups || len(info.Elems) != groups {
				t.Errorf("%d nodes: %d rows read and %d ranges sent for %d groups", nodes, rows, ranges.Load(), len(info.Elems))
			}
			for _, g := range info.Elems {
				name, _ := resp.ParseInt([]byte(g.Elems[1].Str))
				if pending := 1 + name%3; g.Elems[3].Int != 1 || g.Elems[5].Int != pending || g.Elems[11].Int != entries-pending {
					t.Fatalf("%d nodes: %s", nodes, show(g))
				}
			}
			if got := inMulti(c, strings.Fields("XINFO GROUPS s"))[0]; show(got) != show(info) {
				t.Errorf("%d nodes: another reply in MULTI", nodes)
			}
		})
	}
}
