package server_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
)

const roomCount = 2 * server.ManyKeys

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
func inRooms(t *testing.T, name string, nodes int, test func(t *testing.T, w *servertest.Cluster, reader, writer *servertest.Client)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			w := servertest.NewSettledCluster(t, nodes, 3)
			reader, writer := w.Dial(0), w.Dial(1)
			reader.Want("OK", "SELECT", "3")
			writer.Want("OK", "SELECT", "3")
			for i := range roomCount {
				writer.Pipelined(fmt.Sprintf("XADD room%d 1 f v%s; XGROUP CREATE room%[1]d g $", i, strings.Repeat("v", i%2*5000)))
			}
			reader.WantPipelined("nilarray", strings.Replace(readRooms(">"), "20000", "1", 1))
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
			inRooms(t, fmt.Sprint(name, nodes), nodes, func(t *testing.T, w *servertest.Cluster, reader, writer *servertest.Client) {
				operations := func() int64 { return w.Sent[peerwire.KindRead].Load() + w.Sent[peerwire.KindForward].Load() }
				before := operations()
				reader.SendAll(c.block)
				<-time.After(2500 * time.Millisecond)
				written := time.Now()
				writer.Pipelined(c.write)
				reader.Next(c.reply)
				if n := operations() - before; n > roomCount/4 || time.Since(written) > server.RefreshEvery/4 {
					t.Errorf("%d reads and forwards; the reply took %v", n, time.Since(written))
				}
			})
		}
	}
}

// The reader gets all streams of a transaction, although only one of them wakes it.
func TestSurveyFindsTheRestOfATransaction(t *testing.T) {
	for _, id := range []string{"1", ">"} {
		inRooms(t, id, 3, func(t *testing.T, w *servertest.Cluster, reader, writer *servertest.Client) {
			reader.SendAll(readRooms(id))
			synctest.Wait()
			w.Lose.Store(new(func(_, _ object.NodeID, m peerwire.Message) bool { return m.Kind() == peerwire.KindAnswer }))
			near, far := roomAt(w, 1), roomAt(w, 2)
			writer.Pipelined("MULTI; XADD " + near + " 2 f v; XADD " + far + " 2 f v; EXEC")
			if reply, err := reader.Read(); err != nil || len(reply.Elems) != 2 {
				t.Errorf("%s, %v; want both streams", servertest.Show(reply), err)
			}
		})
	}
}

// A stream that is quiet again by the second survey has not been quiet all the time.
func TestSurveyNoticesADeletedStream(t *testing.T) {
	inRooms(t, "deleted", 5, func(t *testing.T, w *servertest.Cluster, reader, writer *servertest.Client) {
		reader.SendAll(readRooms("1"))
		synctest.Wait()
		near, far := roomAt(w, 1), roomWhere(func(name string) bool { return !slices.Contains(w.PreferenceList(name), 1) })
		deleted := make(chan struct{})
		w.Lose.Store(new(func(_, _ object.NodeID, m peerwire.Message) bool {
			if survey, ok := m.(*peerwire.MultiRead); ok && len(survey.Slots) > 1 {
				<-deleted
			}
			return m.Kind() == peerwire.KindAnswer
		}))
		writer.Pipelined("MULTI; XADD " + near + " 2 f v; XADD " + far + " 2 f v; EXEC")
		synctest.Wait()
		writer.Want(":2", "DEL", near, far)
		<-time.After(50 * time.Millisecond) // all replicas have the deletion
		close(deleted)
		reader.Next("nilarray")
	})
}

// roomAt returns a room whose primary is a node.
func roomAt(w *servertest.Cluster, node int) string {
	return roomWhere(func(name string) bool { return int(w.PreferenceList(name)[0]) == node })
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
	inRooms(t, "replies", 3, func(t *testing.T, _ *servertest.Cluster, reader, writer *servertest.Client) {
		writer.Want(":0", "XGROUP", "DELCONSUMER", "room3", "g", "c")
		reader.SendAll(readRooms(">"))
		<-time.After(15 * time.Second)
		for _, room := range []string{"room3", "room4"} {
			if all := writer.Do("XINFO", "CONSUMERS", room, "g"); len(all.Elems) != 1 || all.Elems[0].Elems[5].Int > 100*roomCount+1000 {
				t.Errorf("the consumers of %s are %s", room, servertest.Show(all))
			}
		}
		writer.Want(":1", "XGROUP", "DESTROY", "room5", "g")
		reader.Next("-" + string(resp.NoGroupToRead([]byte("room5"), []byte("g"))))

		if reply := reader.Do(strings.Fields(readRooms("1") + "x")...); !reply.IsError() {
			t.Errorf("a wrong id got %s", servertest.Show(reply))
		}
		reader.SendAll(strings.Replace(readRooms("$"), "room0", "room9", 1))
		synctest.Wait()
		writer.Pipelined("SET room8 text; XADD room9 2 f v")
		reader.Next("[" + oneEntry("room9", "2-0") + " " + oneEntry("room9", "2-0") + "]")
		reader.WantPipelined("-"+string(resp.ErrWrongType), readRooms("$"))
	})
}

// Reads of many streams work below QUORUM, without a node, and without replies to surveys.
func TestReadsOfManyStreamsInTrouble(t *testing.T) {
	for name, trouble := range map[string]func(w *servertest.Cluster, reader *servertest.Client){
		"weak": func(_ *servertest.Cluster, reader *servertest.Client) { reader.Want("OK", "CONSISTENCY", "ONE") },
		"down": func(w *servertest.Cluster, _ *servertest.Client) { w.Kill(2, 2) },
		"refused": func(w *servertest.Cluster, _ *servertest.Client) {
			w.Refuse.Store(new(func(_ object.NodeID, m peerwire.Message) bool { return m.Kind() == peerwire.KindMultiRead }))
		},
	} {
		inRooms(t, name, 3, func(t *testing.T, w *servertest.Cluster, reader, writer *servertest.Client) {
			trouble(w, reader)
			for i, id := range []string{">", "$"} {
				reader.SendAll(readRooms(id))
				<-time.After(1500 * time.Millisecond)
				room := roomAt(w, 3)
				writer.Do("XADD", room, fmt.Sprint(2+i), "f", "v")
				reader.Next("[" + oneEntry(room, fmt.Sprint(2+i, "-0")) + "]")
			}
		})
	}
}

// oneEntry is how show writes a stream of XREAD's reply that has one entry with the field f.
func oneEntry(key, id string) string { return fmt.Sprintf(`["%s" [["%s" ["f" "v"]]]]`, key, id) }

// A flush deletes the groups, so it ends the wait of all their consumers at once.
func TestFlushWakesConsumers(t *testing.T) {
	for _, nodes := range []int{1, 5} {
		synctest.Test(t, func(t *testing.T) {
			w := servertest.NewSettledCluster(t, nodes, min(nodes, 3))
			for db, flush := range map[string]string{"0": "FLUSHALL", "3": "FLUSHDB"} {
				c, consumers := w.Dial(0), make([]*servertest.Client, 5)
				c.Want("OK", "SELECT", db)
				c.Want("OK", "XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
				for i := range consumers {
					consumers[i] = w.Dial(i % nodes)
					consumers[i].Want("OK", "SELECT", db)
					consumers[i].Send(servertest.Encode("XREADGROUP", "GROUP", "g", "c", "BLOCK", "0", "STREAMS", "s", ">"))
					synctest.Wait()
				}
				began := time.Now()
				c.Want("OK", flush)
				for _, consumer := range consumers {
					consumer.Next("-" + string(resp.NoGroupToRead([]byte("s"), []byte("g"))))
				}
				if took := time.Since(began); took > server.RefreshEvery/2 {
					t.Errorf("%d nodes, %s: the consumers were woken after %v", nodes, flush, took)
				}
			}
		})
	}
}
