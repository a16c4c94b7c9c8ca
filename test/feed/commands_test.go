//go:build blackbox

package feed

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/differential"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/stress"
	"github.com/rondokv/rondo/test/testenv"
)

// subscriber receives the keyspace notifications of a server.
type subscriber struct {
	conn    *harness.Conn
	control *stress.Client
}

func subscribe(t *testing.T, addr, classes string) subscriber {
	s := subscriber{harness.Dial(t, addr), connect(t, addr)}
	must(t, s.control, split("CONFIG SET notify-keyspace-events E"+classes)...)
	s.conn.Do("PSUBSCRIBE", "__keyevent@*")
	return s
}

func (s subscriber) next(t *testing.T) entry {
	raw, err := s.conn.Receive()
	harness.Must(t, err)
	message, err := differential.Parse(raw)
	harness.Must(t, err)
	db, event, _ := strings.Cut(strings.TrimPrefix(message.Elems[2].Text, "__keyevent@"), "__:")
	return entry{key: key{db, message.Elems[3].Text}, event: event}
}

// rest returns the notifications that a Redis has published so far.
func (s subscriber) rest(t *testing.T) (all []entry) {
	must(t, s.control, split("PUBLISH __keyevent@0__:end -")...)
	for e := s.next(t); e.event != "end"; e = s.next(t) {
		all = append(all, e)
	}
	return all
}

func startRedis(t *testing.T) *stress.Client {
	return connect(t, harness.StartRedisProgram(t, testenv.Server(t, "REDIS_8")).Addr)
}

// pair is Rondo with a feed, and a Redis with a subscriber.
type pair struct {
	nodes         []*harness.Node
	rondo, redis  *stress.Client
	feed          *consumer
	notifications subscriber
}

func startPair(t *testing.T, nodes []*harness.Node) *pair {
	redis := startRedis(t)
	configure(t, nodes[0], "feed.events", "An", "feed.db", feedDB)
	return &pair{nodes, connect(t, nodes[0].Forward), redis, newConsumer(t, nodes[0], 1), subscribe(t, redis.Addr, "An")}
}

func (p *pair) both(t *testing.T, line string) {
	t.Helper()
	must(t, p.redis, split(line)...)
	must(t, p.rondo, split(line)...)
}

func forms() []string { return []string{"alone", "pipeline", "multi", "script"} }

// runAll is a script whose arguments are commands, each behind its length.
const runAll = `local i, replies = 1, {}
while i <= #ARGV do
	replies[#replies+1] = redis.pcall(unpack(ARGV, i+1, i+ARGV[i]))
	i = i + ARGV[i] + 1
end
return replies`

// send sends commands in one of the forms.
func send(c *stress.Client, form string, commands [][]string) (replies []stress.Reply) {
	switch form {
	case "pipeline":
		return c.Pipeline(commands...)
	case "multi":
		return c.Pipeline(stress.Multi(commands...)...)
	case "script":
		script := []string{"EVAL", runAll, "0"}
		for _, command := range commands {
			script = append(append(script, strconv.Itoa(len(command))), command...)
		}
		return c.Pipeline(script)
	}
	for _, command := range commands {
		replies = append(replies, c.Do(command...))
	}
	return replies
}

// writeCommands returns a server's commands that may change keys, as "SET" or "XGROUP CREATE".
func writeCommands(t *testing.T, c *stress.Client) (names []string) {
	for _, name := range must(t, c, split("COMMAND LIST FILTERBY ACLCAT write")...).Elems {
		if !strings.HasPrefix(name.Text, "function|") && name.Text != "pfdebug" { // Rondo refuses PFDEBUG
			names = append(names, strings.ToUpper(strings.ReplaceAll(name.Text, "|", " ")))
		}
	}
	if !slices.Contains(names, "SET") {
		t.Fatalf("the write commands are %q", names)
	}
	return names
}

// variant is a way to run the cases.
type variant struct {
	form            string
	db              string
	tagged, expired bool // the keys of a case share a hash tag; they have just expired
}

func TestCommands(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("testdata/commands.txt")
	harness.Must(t, err)
	cases := slices.DeleteFunc(strings.Split(string(text), "\n"), func(line string) bool { return line == "" || line[0] == '#' })
	onBoth(t, func(t *testing.T, nodes []*harness.Node) {
		p := startPair(t, nodes)
		for _, name := range writeCommands(t, p.rondo) {
			if corners()[name] == nil && !strings.Contains("; "+strings.Join(cases, "; "), "; "+name+" ") {
				t.Errorf("%s has no case in testdata/commands.txt or in TestCorners", name)
			}
		}
		for i, form := range forms() {
			for bits := range 8 {
				if testing.Short() && bits != [...]int{4, 6, 1, 0}[i] {
					continue
				}
				v := variant{form, strconv.Itoa(bits & 1), bits&2 != 0, bits&4 != 0}
				t.Run(fmt.Sprintf("%s,db=%s,tagged=%t,expired=%t", form, v.db, v.tagged, v.expired), func(t *testing.T) { p.playCases(t, cases, v) })
			}
		}
	})
}

func (p *pair) playCases(t *testing.T, cases []string, v variant) {
	p.both(t, "SELECT "+v.db+"; SET dumped 1")
	dump, stated := must(t, p.rondo, split("DUMP dumped")...).Text, make(map[key]string)
	numbers := 3000
	if testing.Short() {
		numbers = 200
	}
	many := strings.Join(each(numbers, "%d"), " ")
	for _, line := range cases {
		line, events, lacking := strings.Cut(line, " => ")
		prefix := fmt.Sprintf("%s (%s %t)", line, v.form, v.expired) // so a difference names its case
		if v.tagged {
			prefix = "{" + prefix + "}"
		}
		a, b, c := prefix+" A", prefix+" B", prefix+" C"
		commands, words := split(strings.ReplaceAll(line, "$many", many)), map[string]string{"A": a, "B": b, "C": c, "$dump": dump}
		for _, command := range commands {
			for i, word := range command {
				if words[word] != "" {
					command[i] = words[word]
				}
			}
		}
		if v.expired {
			events = "new set expire expired " + events
			for _, server := range []*stress.Client{p.redis, p.rondo} {
				must(t, server, []string{"PSETEX", a, "1", "v"}, []string{"SADD", b, "x"}, []string{"PEXPIRE", b, "1"}, []string{"PSETEX", c, "1", "v"})
			}
			awaitExpiry(t, p.redis, a, b, c)
			awaitExpiry(t, p.rondo, a, b, c)
		}
		if send(p.rondo, v.form, commands); lacking {
			stated[key{v.db, a}] = events
		} else {
			send(p.redis, v.form, commands)
		}
	}
	want := p.notifications.rest(t)
	got := p.feed.collect(t, p.nodes, "expired", count(want, "expired"))
	events := byKey(want)
	maps.Copy(events, stated)
	harness.Must(t, checkEqual(byKey(got), events))
}

// awaitExpiry polls without a pause, so that the next command mostly comes before the sweep.
func awaitExpiry(t *testing.T, c *stress.Client, names ...string) {
	for began := time.Now(); must(t, c, append([]string{"EXISTS"}, names...)).Text != "0"; {
		if time.Since(began) > harness.Patience {
			t.Fatalf("%q do not expire", names)
		}
	}
}

func count(entries []entry, event string) int {
	return len(slices.DeleteFunc(slices.Clone(entries), func(e entry) bool { return e.event != event }))
}

// collect returns the entries of all writes so far. It first waits for a number of events that the nodes cause by themselves.
func (c *consumer) collect(t *testing.T, nodes []*harness.Node, event string, n int) (all []entry) {
	t.Helper()
	err := harness.Retry(time.Minute, func() error {
		all = append(all, c.rest(t)...)
		return harness.Unless(count(all, event) >= n, "%d events %s, want %d", count(all, event), event, n)
	})
	if err != nil {
		t.Error(err)
	}
	awaitDelivery(t, nodes)
	return append(all, c.rest(t)...)
}
