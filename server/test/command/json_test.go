package command_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/datatype/jsonvalue"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/resp/rdb"
	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testseed"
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

func inOnePipeline(c *servertest.Client, commands ...[]string) (replies []resp.Value) {
	var all []byte
	for _, args := range commands {
		all = append(all, servertest.Encode(args...)...)
	}
	c.Send(all)
	for range commands {
		reply, err := c.Read()
		if err != nil {
			c.T.Fatal(err)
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
		alone := servertest.NewServer(t)
		twin := alone.DialForward()
		primary, other := dialFor(servertest.NewCluster(t, 4, 3), "{c}")
		asRows, asValue := strings.NewReplacer(" K", " {c}j", " R", " $"), strings.NewReplacer(" K", " twin", " R", " $[0]")
		for _, c := range []*servertest.Client{alone.DialForward(), primary, other} {
			for _, padding := range []int{0, 9000} { // packed, and with separate rows
				start := `{"padding":"` + strings.Repeat("x", padding) + `"}`
				c.Want("OK", "JSON.SET", "{c}j", "$", start)
				twin.Want("OK", "JSON.SET", "twin", "$", "["+start+"]")
				for round := range rounds {
					var commands, twins [][]string
					for range 12 {
						line := randomJSONLine(rnd)
						commands, twins = append(commands, strings.Fields(asRows.Replace(line))), append(twins, strings.Fields(asValue.Replace(line)))
					}
					want := servertest.Plainly(twin, twins...)
					for i, got := range []servertest.Runner{servertest.Plainly, servertest.InMulti, inScript, inOnePipeline}[round%4](c, commands...) {
						if servertest.Show(got) != strings.Replace(servertest.Show(want[i]), "$[0]", "$", 1) {
							t.Fatalf("round %d, %v: %s, want %s", round, commands[:i+1], servertest.Show(got), servertest.Show(want[i]))
						}
					}
					c.Want(servertest.Show(twin.Do("JSON.GET", "twin", "$[0]")), "JSON.GET", "{c}j", "$")
				}
			}
		}
	})
}

func TestJSONOverSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 4, 3)
		for _, c := range []*servertest.Client{servertest.NewServer(t).DialForward(), w.Servers[0].DialForward()} {
			document := `{"o":{"n":1},"padding":"` + strings.Repeat("x", 9000) + `"}`
			c.Want("OK", "JSON.MSET", "a", "$", document, "b", "$", document)
			c.Want("OK", "JSON.MSET", "a", "$.o", `{"n":2}`, "b", "$.o", `{"m":3}`)
			c.Want("-ERR new objects must be created at the root", "JSON.MSET", "a", "$.o", "0", "none", "$.o", "0")
			c.Want("nil", "JSON.MSET", "a", "$.o.no.n", "0", "b", "$.x", "4", "b", "$.no.n", "0")
			c.Want(`"4"`, "JSON.GET", "b", "x")
			mget, want := strings.Fields("JSON.MGET a none b a $.o.*"), `["[2]" nil "[3]" "[2]"]`
			c.Want(want, mget...)
			if got := servertest.Show(servertest.InMulti(c, mget)[0]); got != want {
				t.Errorf("in MULTI: %s", got)
			}
			c.Want(":7", "EVAL", "redis.setresp(3) return redis.call('JSON.NUMINCRBY', KEYS[1], '$.o.n', 5)[1]", "1", "a")
			c.Want(":1", "JSON.DEL", "a", "padding")
			c.Want(":1", "JSON.DEL", "a", "o")
			c.Want(":0", "EXISTS", "a")
		}
	})
}

func TestJSONArgumentIsLongerThanARow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		part := `"` + strings.Repeat("x", jsonvalue.MaxBytes/2) + `"`
		document := `{"a":` + part + `,"b":` + part + `}`
		_, other := dialFor(servertest.NewCluster(t, 4, 3), "j")
		for _, c := range []*servertest.Client{servertest.NewServer(t).DialForward(), other}[:testseed.Size(2, 1)] {
			c.Want("OK", "JSON.SET", "j", "$", document)
			c.Want("-ERR "+jsonvalue.ErrSize.Error(), "JSON.SET", "j", "$", "["+document+"]")
			if got := c.Do("JSON.GET", "j").Str; got != document {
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
		_, other := dialFor(servertest.NewCluster(t, 4, 3), "j")
		for _, c := range []*servertest.Client{servertest.NewServer(t).DialForward(), other} {
			for i, run := range []servertest.Runner{servertest.Plainly, servertest.InMulti, inScript} {
				replies := run(c, []string{"RESTORE", "j", "0", payload}, []string{"JSON.GET", "j"}, []string{"DEL", "j"})
				if replies[1].Str != want {
					t.Errorf("way %d: %s, and then %.80s", i, servertest.Show(replies[0]), servertest.Show(replies[1]))
				}
			}
		}
	})
}

func TestJSONReadsOnlyItsMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const members = 3000
		w := servertest.NewCluster(t, 3, 3)
		c, _ := dialFor(w, "{c}")
		document := []byte(`{"o":{"n":1,"a":[1]}`)
		for i := range members {
			document = fmt.Appendf(document, `,"m%d":1`, i)
		}
		c.Want("OK", "AT", "ALL", "JSON.SET", "{c}", "$", string(document)+"}")
		for i, run := range []servertest.Runner{servertest.Plainly, servertest.InMulti, inScript} {
			for _, line := range []string{
				"JSON.GET {c} $.o..n m9", "JSON.MGET {c} o", "JSON.TYPE {c}", "JSON.OBJLEN {c} o", `JSON.SET {c} $.new {"x":1}`, "JSON.MSET {c} m9 2",
				`JSON.MERGE {c} $ {"o":{"n":2}}`, "JSON.NUMINCRBY {c} o.n 1", "JSON.ARRAPPEND {c} o.a 1", fmt.Sprint("JSON.DEL {c} m", i),
			} {
				before := w.RowsRead.Load()
				reply := run(c, strings.Fields(line))[0]
				if rows := w.RowsRead.Load() - before; reply.IsError() || rows > members/2 {
					t.Errorf("way %d: %s reads %d rows, and replies %s", i, line, rows, servertest.Show(reply))
				}
			}
		}
	})
}

// A merged document has hidden rows. Commands that write its rows again must neither show them nor change the order of members.
func TestMergedJSONIsCopiedAsItShows(t *testing.T) {
	for name, padding := range map[string]string{"packed": "", "rows": strings.Repeat("x", 3000)} {
		servertest.RunVirtual(t, name, func(t *testing.T) {
			w := servertest.NewCluster(t, 2, 2)
			c := w.Servers[0].DialForward()
			atAll(c, `JSON.SET doc $ {"pad":"`+padding+`","replaced":{},"deleted":{}}`)
			splitAndHeal(w, 2, [2][]string{
				{"JSON.SET doc $.z 1", "JSON.SET doc $.replaced.hidden 1", "JSON.DEL doc $.deleted"},
				{"JSON.SET doc $.y 2", `JSON.SET doc $.replaced {"b":1,"a":2}`, "JSON.SET doc $.deleted.hidden 1"},
			})
			merged := `{"pad":"` + padding + `","replaced":{"b":1,"a":2},"z":1,"y":2`
			c.Want("OK", "RESTORE", "restored", "0", atAll(c, "DUMP doc").Str)
			atAll(c, "COPY doc {doc}copied")
			atAll(c, "RENAME doc renamed")
			for _, key := range []string{"restored", "{doc}copied", "renamed"} {
				atAll(c, "JSON.SET "+key+" $.deleted {}")
				if got := atAll(c, "JSON.GET "+key).Str; got != merged+`,"deleted":{}}` {
					t.Errorf("%s is %s", key, strings.Replace(got, padding, "", 1))
				}
			}
		})
	}
}

// In a document of many rows, a deletion detaches its marker. Every way to read or copy the document must find that marker.
func TestDetachedJSONMarkerWinsASplit(t *testing.T) {
	for name, padding := range map[string]string{"packed": "", "rows": strings.Repeat("x", 300)} {
		servertest.RunVirtual(t, name, func(t *testing.T) {
			w := servertest.NewCluster(t, 2, 2)
			c := w.Servers[0].DialForward()
			atAll(c, `JSON.SET doc $ {"o":{},"filler":{}}`)
			for i := range 70 {
				atAll(c, fmt.Sprintf(`JSON.SET doc $.filler.f%d "%s"`, i, padding))
			}
			atAll(c, "JSON.SET doc $.o.m 1")
			splitAndHeal(w, 2, [2][]string{{`JSON.SET doc $.o {"m":2,"z":2}`}, {"JSON.DEL doc $.o.m"}})
			c.Want("OK", "RESTORE", "restored", "0", atAll(c, "DUMP doc").Str)
			atAll(c, "COPY doc {doc}copied")
			atAll(c, "COPY doc copied")
			for _, key := range []string{"doc", "restored", "{doc}copied", "copied"} {
				whole, member := atAll(c, "JSON.GET "+key).Str, atAll(c, "JSON.GET "+key+" $.o.m").Str
				if n := atAll(c, "JSON.OBJLEN "+key+" .o").Int; !strings.HasPrefix(whole, `{"o":{"z":2},`) || member != "[]" || n != 1 {
					t.Errorf("%s begins with %.30s, the member is %s, and the length %d", key, whole, member, n)
				}
				atAll(c, "JSON.DEL "+key+" $.filler")
				atAll(c, "JSON.DEL "+key+" $.o")
				if atAll(c, "EXISTS "+key).Int != 0 {
					t.Errorf("a marker keeps %s alive", key)
				}
			}
		})
	}
}

// One side of a split writes a document, and the other side then deletes the only member that it knows.
func TestLastJSONMemberIsDeletedDuringSplit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cases := []struct{ key, write, deleted, want string }{
			{"saved", `$ {"z":2,"a":{"x":2},"b":{"c":2}}`, "$.a", `{"z":2,"b":{"c":2}}`},
			{"wildcard", `$ {"a":2,"b":2}`, "$.*", `{"b":2}`},
			{"same", `$ {"a":2}`, "$.a", ""},
			{"edited", "$.a 2", "$.a", ""},
			{"added", "$.b 2", "$.a", `{"b":2}`},
		}
		w := servertest.NewCluster(t, 2, 2)
		c := w.Servers[0].DialForward()
		var sides [2][]string
		for _, tc := range cases {
			atAll(c, "JSON.SET "+tc.key+` $ {"a":1}`)
			sides[0] = append(sides[0], "JSON.SET "+tc.key+" "+tc.write)
			sides[1] = append(sides[1], "JSON.DEL "+tc.key+" "+tc.deleted)
		}
		splitAndHeal(w, 2, sides)
		for _, tc := range cases {
			if got := atAll(c, "JSON.GET "+tc.key).Str; got != tc.want {
				t.Errorf("%s is %#q, want %#q", tc.key, got, tc.want)
			}
		}
	})
}

// Each new object makes its command ask for more rows. That must not start the whole operation again each time.
func TestManyJSONObjectsInOneOperation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const objects = 300
		w := servertest.NewCluster(t, 3, 3)
		c, _ := dialFor(w, "{c}")
		for name, run := range map[string]servertest.Runner{"MULTI": servertest.InMulti, "script": inScript, "pipeline": inOnePipeline} {
			key, want := "{c}"+name, `{"pad":"`+strings.Repeat("x", 3000)+`"`
			atAll(c, "JSON.SET "+key+" $ "+want+"}")
			var commands [][]string
			for i := objects; i > 0; i-- {
				commands = append(commands, []string{"JSON.SET", key, fmt.Sprint("$.m", i), `{"b":1,"a":2}`})
				want += fmt.Sprintf(`,"m%d":{"b":1,"a":2}`, i)
			}
			before := w.RowsRead.Load()
			run(c, commands...)
			if rows := w.RowsRead.Load() - before; rows > 50*objects {
				t.Errorf("%s reads %d rows", name, rows)
			}
			if got := atAll(c, "JSON.GET "+key).Str; got != want+"}" {
				t.Errorf("%s leaves %s", name, got)
			}
		}
	})
}

// jsonList joins n texts, each with its number in the format.
func jsonList(n int, format string) string {
	texts := make([]string, n)
	for i := range texts {
		texts[i] = fmt.Sprintf(format, i)
	}
	return strings.Join(texts, ",")
}

// largeJSON returns an object that is stored in buckets, and an array that is stored in chunks.
func largeJSON() (object, array string) {
	item := `{"n":%[1]d,"s":"` + strings.Repeat("x", 300) + `"}`
	return "{" + jsonList(20, `"m%[1]d":`+item) + "}", "[" + jsonList(30, item) + "]"
}

// randomJSONCommand returns a command in which KEY and ROOT are to be replaced.
func randomJSONCommand(r *rand.Rand) string {
	object, array := largeJSON()
	commands := []string{
		"SET KEY ROOT.o " + object, "SET KEY ROOT.a " + array, "SET KEY ROOT.o.NAME " + object, "SET KEY ROOT.o.NAME ITEM",
		"SET KEY ROOT.o.NAME.NAME I", "SET KEY ROOT.NAME ITEM NX", "SET KEY ROOT.a[I] ITEM", "MSET KEY ROOT.a[I].n 1 KEY ROOT.a[J].new 2",
		`MERGE KEY ROOT.o {"NAME":{"s":null,"t":[I]},"m3":null}`, "MERGE KEY ROOT.a[I] ITEM",
		"DEL KEY ROOT.o.NAME", "DEL KEY ROOT.NAME", `DEL KEY ROOT.o["NAME","m1"].s`, "DEL KEY ROOT.a[I]", "DEL KEY ROOT.a[:2]", "CLEAR KEY ROOT.o.NAME",
		"NUMINCRBY KEY ROOT..n 1", "NUMINCRBY KEY ROOT.a[I:J].n 1", "NUMINCRBY KEY ROOT.o.NAME.n 1",
		"ARRAPPEND KEY ROOT.a ITEM", "ARRAPPEND KEY ROOT.a" + strings.Repeat(" ITEM I", 7), "ARRINSERT KEY ROOT.a I ITEM",
		"ARRPOP KEY ROOT.a", "ARRPOP KEY ROOT.a 0", "ARRPOP KEY ROOT.a I",
		"ARRTRIM KEY ROOT.a I -1", "ARRTRIM KEY ROOT.a 0 I", "ARRTRIM KEY ROOT.a 1 -2",
		"SET KEY ROOT.a[I] 3", "ARRLEN KEY ROOT.a",
		"ARRINDEX KEY ROOT.a I", "ARRINDEX KEY ROOT.a 3 I J", "GET KEY ROOT.a[I]", "GET KEY ROOT.a[I:J]", "GET KEY ROOT.o.NAME", "GET KEY ROOT",
		"OBJLEN KEY ROOT", "OBJLEN KEY ROOT.o", "OBJKEYS KEY ROOT", "OBJKEYS KEY ROOT.o", "GET KEY ROOT.a[I,J]", "DEL KEY ROOT.a[I,J]",
	}
	name, args, _ := strings.Cut(commands[r.IntN(len(commands))], " ")
	return "JSON." + name + " " + strings.NewReplacer(
		"NAME", fmt.Sprint("m", r.IntN(24)), "ITEM", fmt.Sprintf(`{"n":%d,"s":"%0300d"}`, r.IntN(99), 0),
		"I", fmt.Sprint(r.IntN(70)-35), "J", fmt.Sprint(r.IntN(70)-35)).Replace(args)
}

// JSON.ARRINDEX loads only its range of a large array, and returns an index into the whole array.
func TestJSONIndexWithinRange(t *testing.T) {
	c := servertest.NewServer(t).DialForward()
	c.Want("OK", "JSON.SET", "j", "$", `{"a":[`+jsonList(5000, "%d")+"]}")
	for bounds, want := range map[string]string{
		"3000 3010": ":3005", "3005 3006": ":3005", "3000 3005": ":-1", "3006 0": ":-1", "-1995 -1994": ":3005", "4000 10": ":-1", "-9999 9999": ":3005",
	} {
		c.Want(want, strings.Fields("JSON.ARRINDEX j .a 3005 "+bounds)...)
	}
}

// The twin lies so deep in its document that it is one value, which each command parses whole.
func TestPackedJSONAgreesWithOneValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const depth = 16
		object, array := largeJSON()
		text, batches := `{"o":`+object+`,"a":`+array+`}`, 1000
		if testing.Short() {
			batches = 20
		}
		for _, nodes := range []int{1, 3} {
			c, _ := dialFor(servertest.NewCluster(t, nodes, nodes), "{c}")
			c.Want("OK", "JSON.SET", "{c}packed", "$", text)
			c.Want("OK", "JSON.SET", "{c}twin", "$", strings.Repeat(`{"w":`, depth)+text+strings.Repeat("}", depth))
			places := [2]*strings.Replacer{
				strings.NewReplacer("KEY ROOT", "{c}packed $"), strings.NewReplacer("KEY ROOT", "{c}twin $"+strings.Repeat(".w", depth)),
			}
			r := rand.New(rand.NewPCG(1, uint64(nodes)))
			for batch := range batches {
				var commands [2][][]string
				for range 6 {
					line := randomJSONCommand(r)
					for i, place := range places {
						commands[i] = append(commands[i], strings.Fields(place.Replace(line)))
					}
				}
				run := []servertest.Runner{servertest.Plainly, servertest.InMulti, inScript, inOnePipeline}[batch%4]
				got, want := run(c, commands[0]...), run(c, commands[1]...)
				for i := range want {
					if got, want := got[i].AppendTo(nil, 2), want[i].AppendTo(nil, 2); !slices.Equal(got, want) {
						t.Fatalf("%d nodes, batch %d, %.80q:\ngot  %.400q\nwant %.400q", nodes, batch, commands[0][i], got, want)
					}
				}
			}
		}
	})
}

func TestPackedJSONEndsWithItsLastMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		object, array := largeJSON()
		c, _ := dialFor(servertest.NewCluster(t, 3, 3), "doc")
		for text, paths := range map[string]string{
			object: jsonList(20, "$.m%d"), array: strings.Repeat("$[0],", 29) + "$[-1]", `{"n":1,"o":` + object + `,"a":` + array + `}`: "$.n,$.a,$.o",
		} {
			c.Want("OK", "JSON.SET", "doc", "$", text)
			for path := range strings.SplitSeq(paths, ",") {
				if got := c.Do("JSON.DEL", "doc", path); got.Int != 1 {
					t.Fatalf("%s of %.20s: %v", path, text, got)
				}
			}
			if got := c.Do("JSON.GET", "doc"); !got.IsNil() {
				t.Errorf("%.20s leaves %v", text, got)
			}
		}
	})
}

func TestPackedJSONMerges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		object, array := largeJSON()
		w := servertest.NewCluster(t, 2, 2)
		c := w.Servers[0].DialForward()
		atAll(c, `JSON.SET doc $ {"o":`+object+`,"a":`+array+`}`)
		splitAndHeal(w, 2, [2][]string{
			{"JSON.SET doc $.o.m1.n 7", "JSON.DEL doc $.o.m2", "JSON.ARRTRIM doc $.a 0 19"},
			{"JSON.SET doc $.o.m1.s 8", "JSON.ARRAPPEND doc $.a 9"},
		})
		c.Want("OK", "RESTORE", "restored", "0", atAll(c, "DUMP doc").Str)
		atAll(c, "COPY doc copied")
		for _, key := range []string{"doc", "restored", "copied"} {
			want := `{"$.o.m1":[{"n":7,"s":8}],"$.o.m2":[],"$.a":[` + strings.TrimSuffix(array, "]") + `,9]]}`
			if got := atAll(c, "JSON.GET "+key+" $.o.m1 $.o.m2 $.a").Str; got != want {
				t.Errorf("%s has %s", key, strings.ReplaceAll(got, "x", ""))
			}
		}
	})
}

// Each deletion must find out whether the root has other members, and must not pass all earlier deletions for that.
func TestDeletingPackedMembersInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const members = 400
		w := servertest.NewCluster(t, 1, 1)
		c, _ := dialFor(w, "{c}")
		for _, edited := range []string{"$.none", "$.*"} {
			c.Want("OK", "JSON.SET", "{c}", "$", "{"+jsonList(members, `"a long name %03d":1234567890`)+"}")
			c.Do("JSON.NUMINCRBY", "{c}", edited, "1")
			before := w.RowsRead.Load()
			for i := range members {
				run := []servertest.Runner{servertest.Plainly, servertest.InMulti}[i%2]
				if got := run(c, []string{"JSON.DEL", "{c}", fmt.Sprintf(`$["a long name %03d"]`, i)}); got[0].Int != 1 {
					t.Fatalf("member %d: %v", i, got)
				}
			}
			if rows, left := w.RowsRead.Load()-before, c.Do("JSON.GET", "{c}"); rows > 40*members || !left.IsNil() {
				t.Errorf("after an edit of %s, the deletions read %d rows and leave %v", edited, rows, left)
			}
		}
	})
}
