package server

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/engine/testseed"
	"github.com/rondokv/rondo/internal/datatype/jsonvalue"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/resp/rdb"
)

// randomJSONLine returns a command on the key K, with paths below the root R.
func randomJSONLine(rnd *rand.Rand) string {
	pick := func(choices ...string) string { return choices[rnd.IntN(len(choices))] }
	path := func() string {
		return "R" + pick(".a", ".b", ".c", "..a") + pick("", "", "", ".a", ".b", ".a.b", ".*", "[0]", "..b", "[?(@>1)]")
	}
	value := func() string {
		return pick(`1`, `2.5`, `"s"`, `true`, `[2,{"a":3}]`, `{}`, `{"b":[1],"a":{"b":2}}`, `{"a":null,"b":{"a":"x"}}`)
	}
	switch rnd.IntN(8) {
	case 0, 1, 2:
		return "JSON.SET K " + path() + " " + value() + pick("", "", "", " NX", " XX")
	case 3:
		return "JSON.MSET K " + path() + " " + value() + " K " + path() + " " + value()
	case 4:
		return "JSON." + pick("MERGE", "MERGE", "ARRAPPEND", "ARRINDEX") + " K " + path() + " " + value()
	case 5:
		return pick("JSON.GET K R", "JSON.NUMINCRBY K "+path()+" 1", "JSON.STRAPPEND K "+path()+` "t"`)
	}
	return "JSON." + pick("DEL", "DEL", "CLEAR", "TOGGLE", "ARRPOP", "GET", "MGET", "TYPE", "OBJKEYS", "RESP") + " K " + path()
}

func inOnePipeline(c *client, commands ...[]string) (replies []resp.Value) {
	var all []byte
	for _, args := range commands {
		all = append(all, encode(args...)...)
	}
	c.send(all)
	for range commands {
		reply, err := c.read()
		if err != nil {
			c.t.Fatal(err)
		}
		replies = append(replies, reply)
	}
	return replies
}

// An array is stored as one value. So an object in an array shows what commands must do to the same object when it is split into rows.
func TestJSONRowsActAsOneValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rounds, rnd := 100, testseed.Rand()
		if testing.Short() {
			rounds = 8
		}
		alone := newRig(t)
		twin := alone.dialForward()
		primary, other := newTown(t, 4, 3).dialFor("{c}")
		asRows, asValue := strings.NewReplacer(" K", " {c}j", " R", " $"), strings.NewReplacer(" K", " twin", " R", " $[0]")
		for _, c := range []*client{alone.dialForward(), primary, other} {
			for _, padding := range []int{0, 9000} { // packed, and with separate rows
				start := `{"padding":"` + strings.Repeat("x", padding) + `"}`
				c.want("OK", "JSON.SET", "{c}j", "$", start)
				twin.want("OK", "JSON.SET", "twin", "$", "["+start+"]")
				for round := range rounds {
					var commands, twins [][]string
					for range 12 {
						line := randomJSONLine(rnd)
						commands, twins = append(commands, strings.Fields(asRows.Replace(line))), append(twins, strings.Fields(asValue.Replace(line)))
					}
					want := plainly(twin, twins...)
					for i, got := range []way{plainly, inMulti, inScript, inOnePipeline}[round%4](c, commands...) {
						if show(got) != strings.Replace(show(want[i]), "$[0]", "$", 1) {
							t.Fatalf("round %d, %v: %s, want %s", round, commands[:i+1], show(got), show(want[i]))
						}
					}
					c.want(show(twin.do("JSON.GET", "twin", "$[0]")), "JSON.GET", "{c}j", "$")
				}
			}
		}
	})
}

func TestJSONOverSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 4, 3)
		for _, c := range []*client{newRig(t).dialForward(), w.servers[0].dialForward()} {
			document := `{"o":{"n":1},"padding":"` + strings.Repeat("x", 9000) + `"}`
			c.want("OK", "JSON.MSET", "a", "$", document, "b", "$", document)
			c.want("OK", "JSON.MSET", "a", "$.o", `{"n":2}`, "b", "$.o", `{"m":3}`)
			c.want("-ERR new objects must be created at the root", "JSON.MSET", "a", "$.o", "0", "none", "$.o", "0")
			c.want("nil", "JSON.MSET", "a", "$.o.no.n", "0", "b", "$.x", "4", "b", "$.no.n", "0")
			c.want(`"4"`, "JSON.GET", "b", "x")
			mget, want := strings.Fields("JSON.MGET a none b a $.o.*"), `["[2]" nil "[3]" "[2]"]`
			c.want(want, mget...)
			if got := show(inMulti(c, mget)[0]); got != want {
				t.Errorf("in MULTI: %s", got)
			}
			c.want(":7", "EVAL", "redis.setresp(3) return redis.call('JSON.NUMINCRBY', KEYS[1], '$.o.n', 5)[1]", "1", "a")
			c.want(":1", "JSON.DEL", "a", "padding")
			c.want(":1", "JSON.DEL", "a", "o")
			c.want(":0", "EXISTS", "a")
		}
	})
}

func TestJSONArgumentIsLongerThanARow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		part := `"` + strings.Repeat("x", jsonvalue.MaxBytes/2) + `"`
		document := `{"a":` + part + `,"b":` + part + `}`
		_, other := newTown(t, 4, 3).dialFor("j")
		for _, c := range []*client{newRig(t).dialForward(), other}[:testseed.Size(2, 1)] {
			c.want("OK", "JSON.SET", "j", "$", document)
			c.want("-ERR "+jsonvalue.ErrSize.Error(), "JSON.SET", "j", "$", "["+document+"]")
			if got := c.do("JSON.GET", "j").Str; got != document {
				t.Errorf("JSON.GET returns %d bytes, want %d", len(got), len(document))
			}
		}
	})
}

// The text of this payload is longer than the first limit with which RESTORE decodes it.
func TestJSONRestoresCBOR(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const numbers = 0x2000
		body := rdb.AppendText([]byte("\x07\x81\x45\xe2\x52\x38\xdf\x91\x2c\x04\x05"), "\xa2\x61z\xd8\x48\x59\x20\x00"+strings.Repeat("\x80", numbers)+"\x61a\xf9\x40\x00")
		payload := string(rdb.AppendFooter(append(body, 0), 0, 14))
		want := `{"z":[` + strings.Repeat("-128,", numbers-1) + `-128],"a":2.0}`
		_, other := newTown(t, 4, 3).dialFor("j")
		for _, c := range []*client{newRig(t).dialForward(), other} {
			for i, run := range []way{plainly, inMulti, inScript} {
				replies := run(c, []string{"RESTORE", "j", "0", payload}, []string{"JSON.GET", "j"}, []string{"DEL", "j"})
				if replies[1].Str != want {
					t.Errorf("way %d: %s, and then %.80s", i, show(replies[0]), show(replies[1]))
				}
			}
		}
	})
}

func TestJSONReadsOnlyItsMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const members = 3000
		w := newTown(t, 3, 3)
		c, _ := w.dialFor("{c}")
		document := []byte(`{"o":{"n":1,"a":[1]}`)
		for i := range members {
			document = fmt.Appendf(document, `,"m%d":1`, i)
		}
		c.want("OK", "AT", "ALL", "JSON.SET", "{c}", "$", string(document)+"}")
		for i, run := range []way{plainly, inMulti, inScript} {
			for _, line := range []string{
				"JSON.GET {c} $.o..n m9", "JSON.MGET {c} o", "JSON.TYPE {c}", "JSON.OBJLEN {c} o", `JSON.SET {c} $.new {"x":1}`, "JSON.MSET {c} m9 2",
				`JSON.MERGE {c} $ {"o":{"n":2}}`, "JSON.NUMINCRBY {c} o.n 1", "JSON.ARRAPPEND {c} o.a 1", fmt.Sprint("JSON.DEL {c} m", i),
			} {
				before := w.rowsRead.Load()
				reply := run(c, strings.Fields(line))[0]
				if rows := w.rowsRead.Load() - before; reply.IsError() || rows > members/2 {
					t.Errorf("way %d: %s reads %d rows, and replies %s", i, line, rows, show(reply))
				}
			}
		}
	})
}
