package resp

import (
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/testseed"
)

// TestRowsAndDocsEqualRedis compares COMMAND INFO and COMMAND DOCS of every
// command with those of the real server. The sentences are Rondo's own, but
// each field that holds one must be there.
func TestRowsAndDocsEqualRedis(t *testing.T) {
	r := startRedis(t)
	r.do("HELLO", "3")
	if n := len(fromRedis); n < 231 {
		t.Errorf("only %d commands", n)
	}
	for i := range fromRedis {
		c := Lookup(fromRedis[i].Name)
		row := r.do("COMMAND", "INFO", c.Name).Elems[0]
		if c.Name == "zrank" || c.Name == "zrevrank" {
			row.Elems[1] = Int(-3) // WITHSCORE is optional
		}
		if c.Is(Blocking) || c.Name == "wait" { // scripts may call them since Redis 7.2
			row.Elems[2].Elems = slices.DeleteFunc(row.Elems[2].Elems, func(flag Value) bool { return flag.Str == "noscript" })
		}
		if got, want := wire(facts(withoutTips(c.Row()))), wire(facts(withoutTips(sortedSubs(row)))); got != want {
			t.Errorf("COMMAND INFO %s:\n got %q\nwant %q", c.Name, got, want)
		}
		doc := r.do("COMMAND", "DOCS", c.Name).Elems[1]
		if got, want := wire(facts(c.Doc())), wire(facts(sortedSubDocs(doc))); got != want {
			t.Errorf("COMMAND DOCS %s:\n got %q\nwant %q", c.Name, got, want)
		}
	}
}

// withoutTips removes the tips from a row and its subcommands, because they follow a later Redis.
func withoutTips(row Value) Value {
	row.Elems[7] = Set()
	for i, sub := range row.Elems[9].Elems {
		row.Elems[9].Elems[i] = withoutTips(sub)
	}
	return row
}

func TestTipsEqualRedis74(t *testing.T) {
	recorded, err := os.ReadFile("testdata/tips.txt")
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{}
	for line := range strings.Lines(string(recorded)) {
		name, tips, _ := strings.Cut(strings.TrimSpace(line), " ")
		want[name] = tips
	}
	for _, top := range slices.Concat(fromRedis, fromLater) {
		for _, c := range append([]*Command{&top}, top.Subcommands...) {
			if got := strings.Join(Lookup(c.Name).Tips, " "); got != want[c.Name] {
				t.Errorf("%s has the tips %q, want %q", c.Name, got, want[c.Name])
			}
		}
	}
}

// facts empties the sentences in a reply of COMMAND INFO or COMMAND DOCS. It
// also removes the arguments and history that SET got in Redis 8.4, Rondo's CTX,
// and the later options of ZRANK, HSCAN, XADD and XTRIM.
func facts(v Value) Value {
	v.Elems = slices.DeleteFunc(v.Elems, func(e Value) bool {
		return slices.ContainsFunc(e.Elems, func(field Value) bool {
			return slices.Contains([]string{"8.4.0", "CTX", "7.2.0", "7.4.0", "8.2.0"}, field.Str)
		})
	})
	for i := range v.Elems {
		v.Elems[i] = facts(v.Elems[i])
		if v.Kind != KindMap || i%2 == 0 {
			continue
		}
		switch v.Elems[i-1].Str {
		case "summary", "complexity", "replaced_by", "notes":
			v.Elems[i].Str = ""
		case "history":
			for _, change := range v.Elems[i].Elems {
				change.Elems[1].Str = ""
			}
		}
	}
	return v
}

// sortedSubs is the real row with its subcommands sorted.
func sortedSubs(row Value) Value {
	subs := row.Elems[9].Elems
	slices.SortFunc(subs, func(a, b Value) int { return strings.Compare(a.Elems[0].Str, b.Elems[0].Str) })
	return row
}

func sortedSubDocs(doc Value) Value {
	for i := 0; i < len(doc.Elems); i += 2 {
		if doc.Elems[i].Str != "subcommands" {
			continue
		}
		subs := doc.Elems[i+1].Elems
		byName := make(map[string]Value)
		var names []string
		for j := 0; j < len(subs); j += 2 {
			names = append(names, subs[j].Str)
			byName[subs[j].Str] = subs[j+1]
		}
		slices.Sort(names)
		for j, name := range names {
			subs[2*j], subs[2*j+1] = BulkString(name), byName[name]
		}
	}
	return doc
}

// TestGetKeysEqualsRedis sends random argument lists to COMMAND GETKEYS and
// GETKEYSANDFLAGS of the real server.
func TestGetKeysEqualsRedis(t *testing.T) {
	r := startRedis(t)
	rng := rand.New(rand.NewPCG(testseed.First()+1, 2))
	words := []string{"a", "b", "GET", "get", "ifx", "NX", "1", "2", "-1", "0", "x", "keys", "streams", "store", "", "1.5", " 2", "+1", "3x", "01", "-2.5", "99999999999999999999"}
	var reqs [][]string
	var want []Value
	for i := range fromRedis {
		c := &fromRedis[i]
		for _, full := range append([]*Command{c}, c.Subcommands...) {
			name := strings.Split(full.Name, "|")
			for range 60 {
				args := slices.Clone(name)
				for range rng.IntN(7) {
					args = append(args, words[rng.IntN(len(words))])
				}
				if len(args) < 2 {
					continue // refused by the arity of COMMAND GETKEYS itself
				}
				if (c.Name == "zrank" || c.Name == "zrevrank") && len(args) > 3 {
					continue // Redis 7.0 lacks WITHSCORE
				}
				reqs = append(reqs, append([]string{"COMMAND", "GETKEYS"}, args...),
					append([]string{"COMMAND", "GETKEYSANDFLAGS"}, args...))
				want = append(want, getKeys(args, false), getKeys(args, true))
			}
		}
	}
	bad := 0
	for i, got := range r.pipe(reqs) {
		if w, g := string(want[i].AppendTo(nil, 2)), string(got.AppendTo(nil, 2)); w != g {
			t.Errorf("%q: redis %q, here %q", reqs[i], g, w)
			if bad++; bad > 20 {
				t.FailNow()
			}
		}
	}
}

// resolve finds the command or subcommand that args ask for.
func resolve(args []string) *Command {
	c := Lookup(strings.ToLower(args[0]))
	if c == nil || len(args) == 1 || len(c.Subcommands) == 0 {
		return c
	}
	return Lookup(c.Name + "|" + strings.ToLower(args[1]))
}

// getKeys answers COMMAND GETKEYS as a front door would.
func getKeys(args []string, flags bool) Value {
	raw := make([][]byte, len(args))
	for i, a := range args {
		raw[i] = []byte(a)
	}
	c := resolve(args)
	if c == nil {
		return ErrGetKeysCommand.Value()
	}
	refs, err := c.KeyRefs(raw)
	if err != "" {
		return err.Value()
	}
	out := Array()
	for _, k := range refs {
		key := Bulk(raw[k.Pos])
		if flags {
			key = Array(key, SimpleSet(k.Flags.Names()))
		}
		out.Elems = append(out.Elems, key)
	}
	return out
}

// TestKeySpecForms tries the forms that no command of the table has yet, on the
// specs that Redis gives to ZUNIONSTORE, XREAD and MIGRATE.
func TestKeySpecForms(t *testing.T) {
	step1 := KeyFind{Step: 1}
	zunionstore := Command{Arity: -4, KeySpecs: []KeySpec{
		{Flags: KeyOW | KeyUpdate, Begin: KeyBegin{Index: 1}, Find: step1},
		{Flags: KeyRO | KeyAccess, Begin: KeyBegin{Index: 2}, Find: KeyFind{NumKeys: true, FirstKey: 1, Step: 1}},
	}}
	xread := Command{Arity: -4, KeySpecs: []KeySpec{{Begin: KeyBegin{Keyword: "STREAMS", Index: 1},
		Find: KeyFind{LastKey: -1, Limit: 2, Step: 1}}}}
	cases := []struct {
		c    *Command
		args string
		want []int
		err  error
	}{
		{&zunionstore, "zunionstore d 2 a b", []int{1, 3, 4}, nil},
		{&zunionstore, "zunionstore d 2 a b weights 1 2", []int{1, 3, 4}, nil},
		{&zunionstore, "zunionstore d 3 a b", nil, ErrGetKeysArgs},
		{&zunionstore, "zunionstore d x a b", nil, ErrGetKeysArgs},
		{&zunionstore, "zunionstore d 9223372036854775807 a b", nil, ErrGetKeysArgs},
		{&zunionstore, "zunionstore d", nil, ErrGetKeysArity},
		{&xread, "xread count 2 streams a b 0 0", []int{4, 5}, nil},
		{&xread, "xread count 2 stream a b 0 0", nil, ErrGetKeysArgs},
		{&xread, "xread count 2 streams", nil, ErrGetKeysArgs},
	}
	for _, c := range cases {
		var raw [][]byte
		for _, w := range strings.Split(c.args, " ") {
			raw = append(raw, []byte(w))
		}
		got, err := keyPositions(c.c, raw)
		if !slices.Equal(got, c.want) || err != c.err {
			t.Errorf("%s: %v, %v; want %v, %v", c.args, got, err, c.want, c.err)
		}
	}
}

func TestLookup(t *testing.T) {
	names := func(cs []*Command) (out []string) {
		for _, c := range cs {
			out = append(out, c.Name)
		}
		return out
	}
	var all []string
	for i := range fromRedis {
		c := &fromRedis[i]
		all = append(all, c.Name)
		if subs := names(c.Subcommands); !slices.IsSorted(subs) {
			t.Errorf("%s: subcommands not sorted: %v", c.Name, subs)
		}
		all = append(all, names(c.Subcommands)...)
	}
	for _, own := range [][]Command{fromRondo, fromLater, fromJSON, fromBloom} {
		for i := range own {
			all = append(all, own[i].Name)
		}
	}
	for _, name := range all {
		if c := Lookup(name); c == nil || c.Name != name {
			t.Errorf("Lookup(%q) = %v", name, c)
		}
	}
	slices.Sort(all)
	if n := len(all); len(slices.Compact(all)) != n {
		t.Error("a name is there twice")
	}
	for _, name := range []string{"", "nosuch", "GET", "client|", "client|nosuch", "nosuch|kill", "get|x", "|"} {
		if c := Lookup(name); c != nil {
			t.Errorf("Lookup(%q) = %s", name, c.Name)
		}
	}
}

func TestHelpAndSyntax(t *testing.T) {
	cases := map[string]string{
		"mset":         "MSET <key> <value> [<key> <value> ...]",
		"del":          "DEL <key> [<key> ...]",
		"expire":       "EXPIRE <key> <seconds> [NX|XX|GT|LT]",
		"client|reply": "CLIENT REPLY (ON|OFF|SKIP)",
		"set":          "SET <key> <value> [NX|XX|IFEQ <ifeq-value>|IFNE <ifne-value>|IFDEQ <ifdeq-digest>|IFDNE <ifdne-digest>|CTX <context>] [GET] [EX <seconds>|PX <milliseconds>|EXAT <unix-time-seconds>|PXAT <unix-time-milliseconds>|KEEPTTL]",
		"time":         "TIME",
	}
	for name, want := range cases {
		if got := Lookup(name).Syntax(); got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
	help := string(Lookup("cluster").Help().AppendTo(nil, 2))
	for _, want := range []string{"+CLUSTER <subcommand> [<argument>", "+KEYSLOT <key>\r\n", "+HELP\r\n"} {
		if !strings.Contains(help, want) {
			t.Errorf("no %q in %s", want, help)
		}
	}
}

func keyPositions(c *Command, args [][]byte) (positions []int, err error) {
	refs, bad := c.KeyRefs(args)
	if bad != "" {
		return nil, bad
	}
	for _, r := range refs {
		positions = append(positions, r.Pos)
	}
	return positions, nil
}
