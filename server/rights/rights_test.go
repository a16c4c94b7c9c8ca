package rights

import (
	"bytes"
	"errors"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/codec"
	"github.com/rondokv/rondo/resp"
)

// of returns the rights that modifiers give to a new user. Commas separate them.
func of(t testing.TB, modifiers string) *Rights {
	t.Helper()
	e := new(Rights).Edit(false)
	for m := range strings.SplitSeq(modifiers, ",") {
		if why := e.Apply([]byte(m)); why != "" {
			t.Fatalf("%s: %s", m, why)
		}
	}
	return new(e.Rights())
}

// split returns a command and its arguments. A subcommand is written as config|get.
func split(line string) (*resp.Command, [][]byte) {
	name, _, _ := strings.Cut(line, " ")
	return resp.Lookup(name), bytes.Fields([]byte(strings.Replace(line, "|", " ", 1)))
}

// The test of real servers in internal/test/acl covers what Redis decides in the same way.
func TestDecisionsThatRedisLacks(t *testing.T) {
	for _, c := range []struct {
		modifiers, command string
		want               Verdict
	}{
		{"+@all,%W~k", "keyinfo k", Verdict{NoKey, 1}},
		{"+@read,%R~k", "keyinfo k", Verdict{}},
		{"+@all,%W~k", "getctx k", Verdict{NoKey, 1}},
		{"+@all,%R~k", "delctx k c", Verdict{NoKey, 1}},
		{"+@all,%W~k", "set k v ctx c", Verdict{}},
		{"+@all,%W~k", "set k v ifeq old", Verdict{NoKey, 1}},
		{"+@all,%W~k", "delex k ifeq old", Verdict{NoKey, 1}},
		{"+@all,%W~k", "delex k", Verdict{}},
		{"+@all,~k", "msetex 2 k v other v", Verdict{NoKey, 4}},
		{"+@all,-@write,~*", "hgetex k fields 1 f", Verdict{Reason: NoCommand}},
		{"+@connection", "at one get k", Verdict{}},
		{"+@read,~*", "at one get k", Verdict{Reason: NoCommand}},
		{"+client,-client|setinfo", "client|setinfo lib-name x", Verdict{Reason: NoCommand}},
		{"+@all,~k", "georadius k 0 0 1 m store k store other", Verdict{NoKey, 9}},
		{"+@all,~k,~c,~streams", "xreadgroup count 1 group streams c streams other >", Verdict{NoKey, 7}},
		{"+@all,~k", "pfmerge other", Verdict{NoKey, 1}},
		{"+get|k,~*", "get k\x00other", Verdict{Reason: NoCommand}},
	} {
		if got := of(t, c.modifiers).Check(split(c.command)); got != c.want {
			t.Errorf("%s: %q: got %+v, want %+v", c.modifiers, c.command, got, c.want)
		}
	}
}

// redis.acl_check_cmd passes any arguments.
func TestTooFewArguments(t *testing.T) {
	r := of(t, "+@all")
	for _, name := range []string{"migrate", "zunionstore", "eval", "bitfield", "publish", "xreadgroup", "georadius", "sort"} {
		if got := r.Check(split(name)); got != (Verdict{}) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestCheckAllocatesNothing(t *testing.T) {
	r := of(t, "+@read,-hget,~a*,(+set ~b*)")
	c, args := split("set b 1")
	if n := testing.AllocsPerRun(10, func() { r.Check(c, args) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestRulesKeepTheirOrder(t *testing.T) {
	r := of(t, "+get,+@read,-config|set,+select|0,-GET,+config,-config|get,+select|1,+select|0")
	if got, want := r.String(), "resetchannels -@all +@read -get +config -config|get +select|1 +select|0"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestEditChangesACopy(t *testing.T) {
	r := of(t, "+get,+set,%R~a,&c,(+ping)")
	before := r.String()
	e := r.Edit(false)
	for _, m := range []string{"-get", "%W~a", "&d", "clearselectors", "(+echo)"} {
		e.Apply([]byte(m))
	}
	if r.String() != before {
		t.Errorf("%s became %s", before, r)
	}
}

func TestSizeIsLimited(t *testing.T) {
	e, long := new(Rights).Edit(false), strings.Repeat("x", 1000)
	for i := range maxSize / len(long) {
		if why := e.Apply([]byte("(~" + long + strconv.Itoa(i) + ")")); why == resp.ACLTooLarge {
			return
		}
	}
	t.Error("no modifier was refused")
}

func decode(b []byte) (Rights, error) {
	in := codec.NewReader(b, errors.New("malformed"))
	r := Read(&in)
	return r, in.End()
}

// A stored user may come from a later build.
func TestUnknownNames(t *testing.T) {
	for _, c := range []struct {
		modifiers string
		want      Reason
	}{{"+@all,~*,-lpop", Allowed}, {"~*,+@hash", NoCommand}, {"+@all,~*,-@hash", NoCommand}} {
		stored := strings.NewReplacer("lpop", "lnew", "@hash", "@next").Replace(string(of(t, c.modifiers).Append(nil)))
		r, err := decode([]byte(stored))
		if got := r.Check(split("get k")).Reason; err != nil || got != c.want || string(r.Append(nil)) != stored {
			t.Errorf("%s: %v, %v", &r, got, err)
		}
	}
}

func FuzzRead(f *testing.F) {
	whole := of(f, "+@all,-@admin,-get,+get|a,%R~\xff,~,&c*,(~* &* +ping)").Append(nil)
	for n := range len(whole) + 1 {
		f.Add(whole[:n])
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := decode(b)
		if bytes.HasPrefix(whole, b) && (err == nil) != (len(b) == len(whole)) {
			t.Fatalf("%d of %d bytes: %v", len(b), len(whole), err)
		}
		if err != nil {
			return
		}
		r.Check(split("get k"))
		if again, err := decode(r.Append(nil)); err != nil || again.String() != r.String() {
			t.Errorf("%s became %s: %v", &r, &again, err)
		}
	})
}

// The Sentinel port shares the users, so the rules for a Sentinel's user must be accepted. They allow nothing on the other ports.
func TestSentinelRules(t *testing.T) {
	const rules = "+info +sentinel|masters +sentinel|get-master-addr-by-name +sentinel|ckquorum +sentinel|failover"
	r := of(t, strings.ReplaceAll(rules, " ", ",")+",+SENTINEL|Masters")
	if got := r.Describe()[0].Commands; got != "-@all "+strings.Replace(rules, " +sentinel|masters", "", 1)+" +sentinel|masters" {
		t.Errorf("the rules are %s", got)
	}
	if r := of(t, "+sentinel|masters,+sentinel"); r.Describe()[0].Commands != "-@all +sentinel" || r.Check(split("ping")).Reason != NoCommand {
		t.Errorf("the rules are %s", r)
	}
	for _, rule := range []string{"+sentinel|nosuch", "+sentinel|", "+sentinel|master|x", "+sentinels", "-sentinel", "-sentinel|masters"} {
		if why := new(Rights).Edit(false).Apply([]byte(rule)); why != resp.ACLUnknown {
			t.Errorf("%s: got %q", rule, why)
		}
	}
}
