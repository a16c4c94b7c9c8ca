package server

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
)

// A merged document has hidden rows. Commands that write its rows again must neither show them nor change the order of members.
func TestMergedJSONIsCopiedAsItShows(t *testing.T) {
	for name, padding := range map[string]string{"packed": "", "rows": strings.Repeat("x", 3000)} {
		runVirtual(t, name, func(t *testing.T) {
			w := newTown(t, 2, 2)
			c := w.servers[0].dialForward()
			atAll(c, `JSON.SET doc $ {"pad":"`+padding+`","replaced":{},"deleted":{}}`)
			w.splitAndHeal(2, [2][]string{
				{"JSON.SET doc $.z 1", "JSON.SET doc $.replaced.hidden 1", "JSON.DEL doc $.deleted"},
				{"JSON.SET doc $.y 2", `JSON.SET doc $.replaced {"b":1,"a":2}`, "JSON.SET doc $.deleted.hidden 1"},
			})
			merged := `{"pad":"` + padding + `","replaced":{"b":1,"a":2},"z":1,"y":2`
			c.want("OK", "RESTORE", "restored", "0", atAll(c, "DUMP doc").Str)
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
		runVirtual(t, name, func(t *testing.T) {
			w := newTown(t, 2, 2)
			c := w.servers[0].dialForward()
			atAll(c, `JSON.SET doc $ {"o":{},"filler":{}}`)
			for i := range 70 {
				atAll(c, fmt.Sprintf(`JSON.SET doc $.filler.f%d "%s"`, i, padding))
			}
			atAll(c, "JSON.SET doc $.o.m 1")
			w.splitAndHeal(2, [2][]string{{`JSON.SET doc $.o {"m":2,"z":2}`}, {"JSON.DEL doc $.o.m"}})
			c.want("OK", "RESTORE", "restored", "0", atAll(c, "DUMP doc").Str)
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
		w := newTown(t, 2, 2)
		c := w.servers[0].dialForward()
		var sides [2][]string
		for _, tc := range cases {
			atAll(c, "JSON.SET "+tc.key+` $ {"a":1}`)
			sides[0] = append(sides[0], "JSON.SET "+tc.key+" "+tc.write)
			sides[1] = append(sides[1], "JSON.DEL "+tc.key+" "+tc.deleted)
		}
		w.splitAndHeal(2, sides)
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
		w := newTown(t, 3, 3)
		c, _ := w.dialFor("{c}")
		for name, run := range map[string]way{"MULTI": inMulti, "script": inScript, "pipeline": inOnePipeline} {
			key, want := "{c}"+name, `{"pad":"`+strings.Repeat("x", 3000)+`"`
			atAll(c, "JSON.SET "+key+" $ "+want+"}")
			var commands [][]string
			for i := objects; i > 0; i-- {
				commands = append(commands, []string{"JSON.SET", key, fmt.Sprint("$.m", i), `{"b":1,"a":2}`})
				want += fmt.Sprintf(`,"m%d":{"b":1,"a":2}`, i)
			}
			before := w.rowsRead.Load()
			run(c, commands...)
			if rows := w.rowsRead.Load() - before; rows > 50*objects {
				t.Errorf("%s reads %d rows", name, rows)
			}
			if got := atAll(c, "JSON.GET "+key).Str; got != want+"}" {
				t.Errorf("%s leaves %s", name, got)
			}
		}
	})
}
