package server

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
)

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
		"ARRLEN KEY ROOT.a", "ARRINDEX KEY ROOT.a I", "GET KEY ROOT.a[I]", "GET KEY ROOT.a[I:J]", "GET KEY ROOT.o.NAME", "GET KEY ROOT",
		"OBJLEN KEY ROOT", "OBJLEN KEY ROOT.o", "OBJKEYS KEY ROOT", "OBJKEYS KEY ROOT.o", "GET KEY ROOT.a[I,J]", "DEL KEY ROOT.a[I,J]",
	}
	name, args, _ := strings.Cut(commands[r.IntN(len(commands))], " ")
	return "JSON." + name + " " + strings.NewReplacer(
		"NAME", fmt.Sprint("m", r.IntN(24)), "ITEM", fmt.Sprintf(`{"n":%d,"s":"%0300d"}`, r.IntN(99), 0),
		"I", fmt.Sprint(r.IntN(70)-35), "J", fmt.Sprint(r.IntN(70)-35)).Replace(args)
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
			c, _ := newTown(t, nodes, nodes).dialFor("{c}")
			c.want("OK", "JSON.SET", "{c}packed", "$", text)
			c.want("OK", "JSON.SET", "{c}twin", "$", strings.Repeat(`{"w":`, depth)+text+strings.Repeat("}", depth))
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
				run := []way{plainly, inMulti, inScript, inOnePipeline}[batch%4]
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
		c, _ := newTown(t, 3, 3).dialFor("doc")
		for text, paths := range map[string]string{
			object: jsonList(20, "$.m%d"), array: strings.Repeat("$[0],", 29) + "$[-1]", `{"n":1,"o":` + object + `,"a":` + array + `}`: "$.n,$.a,$.o",
		} {
			c.want("OK", "JSON.SET", "doc", "$", text)
			for path := range strings.SplitSeq(paths, ",") {
				if got := c.do("JSON.DEL", "doc", path); got.Int != 1 {
					t.Fatalf("%s of %.20s: %v", path, text, got)
				}
			}
			if got := c.do("JSON.GET", "doc"); !got.IsNil() {
				t.Errorf("%.20s leaves %v", text, got)
			}
		}
	})
}

func TestPackedJSONMerges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		object, array := largeJSON()
		w := newTown(t, 2, 2)
		c := w.servers[0].dialForward()
		atAll(c, `JSON.SET doc $ {"o":`+object+`,"a":`+array+`}`)
		w.splitAndHeal(2, [2][]string{
			{"JSON.SET doc $.o.m1.n 7", "JSON.DEL doc $.o.m2", "JSON.ARRTRIM doc $.a 0 19"},
			{"JSON.SET doc $.o.m1.s 8", "JSON.ARRAPPEND doc $.a 9"},
		})
		c.want("OK", "RESTORE", "restored", "0", atAll(c, "DUMP doc").Str)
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
		w := newTown(t, 1, 1)
		c, _ := w.dialFor("{c}")
		for _, edited := range []string{"$.none", "$.*"} {
			c.want("OK", "JSON.SET", "{c}", "$", "{"+jsonList(members, `"a long name %03d":1234567890`)+"}")
			c.do("JSON.NUMINCRBY", "{c}", edited, "1")
			before := w.rowsRead.Load()
			for i := range members {
				run := []way{plainly, inMulti}[i%2]
				if got := run(c, []string{"JSON.DEL", "{c}", fmt.Sprintf(`$["a long name %03d"]`, i)}); got[0].Int != 1 {
					t.Fatalf("member %d: %v", i, got)
				}
			}
			if rows, left := w.rowsRead.Load()-before, c.do("JSON.GET", "{c}"); rows > 40*members || !left.IsNil() {
				t.Errorf("after an edit of %s, the deletions read %d rows and leave %v", edited, rows, left)
			}
		}
	})
}
