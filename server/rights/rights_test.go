package rights

import (
	"bytes"
	"errors"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/internal/codec"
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

// The test of real servers in test/acl covers what Redis decides in the same way.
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
		{"+@read,%R~*", "xrange rondo:feed:0 - +", Verdict{}},
		{"+@all,~*", "xack rondo:feed:0 g 1", Verdict{}},
		{"+@all,~rondo:feed:*,db=0", "xack rondo:feed:0 g 1", Verdict{}},
		{"+@all,~rondo:feed:1", "dump rondo:feed:0", Verdict{NoKey, 1}},
		{"+@all,%R~rondo:feed:*,~r*", "del rondo:feed:0", Verdict{NoKey, 1}},
		{"+@all,~r*,~*:0,~rondo:feed*", "dump rondo:feed:0", Verdict{NoKey, 1}},
		{"+@all,~r*", "dump rondo:feeder", Verdict{}},
		{"+@all,%W~*", "xadd rondo:feed:0 * a b", Verdict{NoKey, 1}},
		{"+@all,~*,db=0", "dump rondo:feed:0", Verdict{NoKey, 1}},
		{"+ping,~*,(+@all ~r*)", "dump rondo:feed:0", Verdict{NoKey, 1}},
		{"+get|k,~*", "get k\x00other", Verdict{Reason: NoCommand}},
		{"+@all,~*,db=1", "move k 1", Verdict{Reason: NoDatabase}},
		{"+@all,~*,db=1", "copy k k db 1", Verdict{Reason: NoDatabase}},
		{"+@all,~*,db=0", "copy k k replace db 1", Verdict{Reason: NoDatabase}},
		{"+@all,~*,db=0", "copy k k db 0 db 1", Verdict{Reason: NoDatabase}},
		{"+@all,~*,db=0", "copy db 1", Verdict{}},
		{"+@all,~*,db=1", "at one get k", Verdict{}},
		{"+@all,~*,db=0", "client|tracking on optin", Verdict{}},
		{"+@all,~*,db=0", "client|tracking on noloop BCAST", Verdict{Reason: NoDatabase}},
		{"+@all,~*", "client|tracking on bcast", Verdict{}},
	} {
		if got := of(t, c.modifiers).In(0, 16).Check(split(c.command)); got != c.want {
			t.Errorf("%s: %q: got %+v, want %+v", c.modifiers, c.command, got, c.want)
		}
	}
}

func TestFeedPrefixIsProtectedWithoutFeed(t *testing.T) {
	if got := of(t, "+@all,~rondo:*").In(1, 16).Check(split("get rondo:feed:0")); got != (Verdict{NoKey, 1}) {
		t.Errorf("got %+v", got)
	}
}

// redis.acl_check_cmd passes any arguments.
func TestTooFewArguments(t *testing.T) {
	r := of(t, "+@all,db=0")
	for _, name := range []string{"migrate", "zunionstore", "eval", "bitfield", "publish", "xreadgroup", "georadius", "sort", "select", "move", "copy"} {
		if got := r.In(0, 16).Check(split(name)); got != (Verdict{}) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestCheckAllocatesNothing(t *testing.T) {
	r := of(t, "+@read,-hget,~a*,(+set ~b* db=0)")
	c, args := split("set b 1")
	if n := testing.AllocsPerRun(10, func() { r.In(0, 16).Check(c, args) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestReadingAllKeysFollowsDatabases(t *testing.T) {
	r := of(t, "+@all,~*,db=1,(+@all ~list db=2)")
	if own, other := r.In(1, 16).CheckPatterns(split("sort list get *")), r.In(2, 16).CheckPatterns(split("sort list get *")); own != "" || other == "" {
		t.Errorf("SORT with all keys: %q; with one key: %q", own, other)
	}
	syncCommand, syncArgs := split("sync")
	if r.ReadsAllKeys(syncCommand, syncArgs, 16) || r.MayReadAnyKey([]*resp.Command{resp.Lookup("get")}, 16) {
		t.Error("a user of one database may read all keys")
	}
}

// Release 0.5 refuses a selector whose flags are 8 or more.
func TestOnlyLimitedDatabasesChangeTheEncoding(t *testing.T) {
	for modifiers, want := range map[string]string{
		"db=1,alldbs": "\x01\x03\x00\x00\x00",
		"resetdbs":    "\x01\x0b\x00\x00\x00\x00",
		"db=1":        "\x01\x0b\x00\x00\x00\x01\x00\x00\x00\x01",
	} {
		r := of(t, "+@all,~*,"+modifiers)
		if got := string(r.Append(nil)); got != want || r.IsAllButChannels() == r.LimitsDatabases() {
			t.Errorf("%s: got %q, want %q; all but channels: %v", modifiers, got, want, r.IsAllButChannels())
		}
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
		if got := r.In(0, 16).Check(split("get k")).Reason; err != nil || got != c.want || string(r.Append(nil)) != stored {
			t.Errorf("%s: %v, %v", &r, got, err)
		}
	}
}

func FuzzRead(f *testing.F) {
	whole := of(f, "+@all,-@admin,-get,+get|a,%R~\xff,~,&c*,db=3,(~* &* +ping),(resetdbs)").Append(nil)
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
		r.In(0, 16).Check(split("get k"))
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
	if r := of(t, "+sentinel|masters,+sentinel"); r.Describe()[0].Commands != "-@all +sentinel" || r.In(0, 16).Check(split("ping")).Reason != NoCommand {
		t.Errorf("the rules are %s", r)
	}
	for _, rule := range []string{"+sentinel|nosuch", "+sentinel|", "+sentinel|master|x", "+sentinels", "-sentinel", "-sentinel|masters"} {
		if why := new(Rights).Edit(false).Apply([]byte(rule)); why != resp.ACLUnknown {
			t.Errorf("%s: got %q", rule, why)
		}
	}
}

func TestAListOfDatabasesDoesNotGrowWithTheSetting(t *testing.T) {
	e := new(Rights).Edit(false)
	for _, rule := range []string{"~*", "+@all", "db=0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15"} {
		e.Apply([]byte(rule))
	}
	r := e.Rights()
	for _, line := range []string{"flushall", "select 16", "move k 16", "copy k c db 16", "swapdb 0 16"} {
		few, many := r.In(0, 16).Check(split(line)), r.In(0, 17).Check(split(line))
		if few.Reason != Allowed || many.Reason != NoDatabase {
			t.Errorf("%s: %v with 16 databases, %v with 17", line, few, many)
		}
	}
}
