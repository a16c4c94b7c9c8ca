package order

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

// parse reads steps such as "set incr/tag/one". Each step has a slot of its own, unless it has the attribute "tag". "k" sets its Key.
func parse(text string) (steps []Step) {
	for i, word := range strings.Fields(text) {
		s := Step{Write: true, Slot: object.Slot(i + 1), Class: 1, MaySpan: true, Commands: 1}
		for part := range strings.SplitSeq(word, "/") {
			switch part {
			case "get":
				s.Write = false
			case "set", "hset", "del":
				s.Overwrite = part
			case "mset":
				s.Overwrite, s.Reach = part, BySlot
			case "mget":
				s.Write, s.Reach = false, Spanning
			case "script":
				s.Reach = Unknown
			case "rename":
				s.Reach = Spanning
			case "tag":
				s.Slot = 0
			case "linear":
				s.Linear, s.Class = true, 2
			case "one":
				s.MaySpan, s.Class = false, 3
			case "alone":
				s.Class = 0
			case "k":
				s.Key = uint64(i + 1)
			case "large":
				s.Bytes = MaxBytes / 2
			}
		}
		steps = append(steps, s)
	}
	return steps
}

func TestOverlaps(t *testing.T) {
	for pair, want := range map[string]struct{ normal, off bool }{
		"get get":               {true, true},
		"set set":               {true, true},
		"mset mset":             {true, true},
		"set/one set":           {true, true},
		"get/one get/one":       {true, true},
		"set/one set/one":       {true, true},
		"set get":               {false, true},
		"get set":               {false, true},
		"get incr":              {false, true},
		"incr incr":             {false, true},
		"hset lpush":            {false, true},
		"set del":               {false, true},
		"set/linear set":        {false, true},
		"set set/linear":        {false, true},
		"get/linear get/linear": {false, true},
		"get/script get":        {false, false},
		"set script":            {false, false},
		"rename set":            {false, false},
		"set rename":            {false, false},
	} {
		s := parse(pair)
		weak := pair == "get/one get/one" || pair == "set/one set/one"
		for mode, want := range map[Mode]bool{"": weak, Normal: want.normal, Off: want.off, Strict: weak} {
			if got := Overlaps(mode, &s[0], &s[1]); got != want {
				t.Errorf("%s in mode %q: %v", pair, mode, got)
			}
		}
	}
}

func TestStages(t *testing.T) {
	times := strings.Repeat
	for _, c := range []struct {
		mode        Mode
		steps, want string // the lengths of the stages; a shared transaction is in brackets, a mixed stage in <>, and a snapshot in ()
	}{
		{Normal, "incr", "1"},
		{Normal, "rename", "1"},
		{Normal, "hset lpush incr", "1 1 1"},
		{Normal, "incr incr incr incr", "[4]"},
		{Normal, "set set set lpush", "3 1"},
		{Normal, "set set del del set del", "[6]"},
		{Normal, times("set ", 200), "200"},
		{Normal, times("incr ", 200), "[128] [72]"},
		{Normal, times("incr ", 5) + times("set ", 8) + times("incr ", 5), "[5] 8 [5]"},
		{Normal, "hset/tag lpush/tag", "[2]"},
		{Normal, "set/tag set/tag", "[2]"},
		{Normal, "set/tag set/tag set", "3"},
		{Normal, times("set/tag ", 8) + "set set", "[8] 2"},
		{Normal, "mset/tag mset/tag", "2"},
		{Normal, "script/tag script/tag incr", "[2] 1"},
		{Normal, "rename rename", "[2]"},
		{Normal, "incr rename", "[2]"},
		{Normal, "incr incr incr/alone incr incr incr incr", "1 1 1 [4]"},
		{Normal, "incr/tag/alone incr/tag/alone", "1 1"},
		{Normal, times("incr/tag/large ", 3), "[2] 1"},
		{Normal, times("incr ", 4) + times("set/linear ", 4), "[4] [4]"},
		{Normal, times("incr/one ", 4), "1 1 1 1"},
		{Normal, times("incr/one/tag ", 4), "[4]"},
		{Normal, "rename/one rename/one incr/one", "[2] 1"},
		{Normal, times("set/k get/k ", 8), "<15> 1"},
		{Normal, times("get/k incr/k ", 4), "1 <7>"},
		{Normal, times("set/k get/k ", 3), "1 1 1 1 1 1"},
		{Normal, times("set/k get/k ", 64), "<63> 1 <63> 1"},
		{Normal, "set/k get " + times("set/k get/k ", 4), "1 1 <7> 1"},
		{Normal, times("set/k get/k ", 4) + "set/k/linear", "<7> 1 1"},
		{Normal, times("set/k ", 8) + times("get/k set/k ", 4), "8 1 <7>"},
		{Normal, "set/k/tag " + times("get/k set/k ", 3) + "get/k set/k/tag", "<7> 1 1"},
		{Normal, times("set/k get/k/tag ", 3) + "set/k/tag incr/k/tag", "<8>"},
		{Normal, times("set/k/tag get/k ", 4), "1 1 1 1 1 1 1 1"},
		{Normal, times("incr/k ", 4) + "get/k incr/k", "[4] 1 1"},
		{Normal, "get get mget mget get", "1 1 (2) 1"},
		{Strict, times("set/k get/k get/k ", 4), "<10> (2)"},
		{Strict, "get", "1"},
		{Strict, "mget", "(1)"},
		{Strict, "get mget get set get get/alone", "(3) 1 1 1"},
		{Strict, times("get ", 200), "(128) (72)"},
		{Strict, "get/one get/one get get", "1 1 (2)"},
		{Strict, times("get/linear ", 3), "1 1 1"},
		{Strict, times("get/linear ", 4), "(4)"},
		{Strict, times("set/one ", 16), "16"},
		{Strict, "set set", "1 1"},
		{Strict, times("set ", 16), "[16]"},
		{Off, times("hset lpush incr/linear ", 4), "12"},
		{Off, times("script ", 4), "[4]"},
	} {
		var got []string
		for steps := parse(c.steps); len(steps) > 0; {
			stage, format := Next(c.mode, steps), "%d"
			if stage.Mixed {
				format = "<%d>"
			} else if stage.Snapshot {
				format = "(%d)"
			} else if stage.Shared {
				format = "[%d]"
			}
			got, steps = append(got, fmt.Sprintf(format, stage.Len)), steps[stage.Len:]
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%.60s in mode %s: %v, want %s", c.steps, c.mode, got, c.want)
		}
	}
}
