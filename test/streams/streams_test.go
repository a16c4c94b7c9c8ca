//go:build blackbox && linux

package streams

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

const (
	shortEntries = 1000
	portion      = 100 // entries that a stream grows by before it is trimmed again
)

// exchange is a command and the start of its reply.
type exchange struct {
	want string
	args []string
}

// client sends commands to a server whose CPU time it can read.
type client struct {
	*testing.T
	conn *harness.Conn
	cpu  func() time.Duration
}

// pipeline sends n commands at once, checks their replies, and returns the CPU time that the server took.
func (c client) pipeline(n int, next func() exchange) time.Duration {
	c.Helper()
	var raw []byte
	sent := make([]exchange, n)
	for i := range sent {
		sent[i] = next()
		raw = harness.AppendCommand(raw, sent[i].args...)
	}
	before := c.cpu()
	if err := c.conn.Send(raw); err != nil {
		c.Fatal(err)
	}
	for _, e := range sent {
		if reply, err := c.conn.Receive(); err != nil || !strings.HasPrefix(string(reply), e.want) {
			c.Fatalf("%.40q: %.200q, want %q: %v", e.args, reply, e.want, err)
		}
	}
	return c.cpu() - before
}

func (c client) do(want string, args ...string) time.Duration {
	c.Helper()
	return c.pipeline(1, func() exchange { return exchange{want, args} })
}

// stream has the entries first to last. Entry n has the id n-0.
type stream struct {
	key                           string
	first, last, delivered, acked int
}

func id(n int) string { return strconv.Itoa(n) + "-0" }

func bulk(s string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(s), s) }

func integer(n int) string { return fmt.Sprintf(":%d\r\n", n) }

// payload is 100 bytes that compress little.
func payload() string {
	b := make([]byte, 100)
	for i := range b {
		b[i] = byte(rand.Uint32())
	}
	return string(b)
}

func (s *stream) length() int { return s.last - s.first + 1 }

func (s *stream) add() exchange {
	s.last++
	return exchange{bulk(id(s.last)), []string{"XADD", s.key, id(s.last), "f", payload()}}
}

func (s *stream) addCapped() exchange {
	e := s.add()
	s.first++
	e.args = slices.Insert(e.args, 2, "MAXLEN", strconv.Itoa(s.length()))
	return e
}

// middle reads ten entries at a random place of the middle half.
func (s *stream) middle() exchange {
	from := id(s.first + s.length()/4 + rand.IntN(s.length()/2))
	return exchange{"*10\r\n*2\r\n" + bulk(from), []string{"XRANGE", s.key, from, "+", "COUNT", "10"}}
}

// centre reads the ten entries in the very middle, which the node has cached.
func (s *stream) centre() exchange {
	from := id(s.first + s.length()/2)
	return exchange{"*10\r\n*2\r\n" + bulk(from), []string{"XRANGE", s.key, from, "+", "COUNT", "10"}}
}

func (s *stream) deliver() exchange {
	s.delivered++
	return exchange{"*1\r\n*2\r\n" + bulk(s.key) + "*1\r\n*2\r\n" + bulk(id(s.delivered)), []string{"XREADGROUP", "GROUP", "g", "c", "COUNT", "1", "STREAMS", s.key, ">"}}
}

func (s *stream) ack() exchange {
	s.acked++
	return exchange{integer(1), []string{"XACK", s.key, "g", id(s.acked)}}
}

func (s *stream) trimByLength() exchange {
	s.first++
	return exchange{integer(1), []string{"XTRIM", s.key, "MAXLEN", strconv.Itoa(s.length())}}
}

func (s *stream) trimByID() exchange {
	s.first++
	return exchange{integer(1), []string{"XTRIM", s.key, "MINID", id(s.first)}}
}

// newStream fills a stream, and gives it a group that has read all of it.
func newStream(c client, key string, entries int) *stream {
	s := &stream{key: key, first: 1, delivered: entries, acked: entries}
	for s.last < entries {
		c.pipeline(min(500, entries-s.last), s.add)
	}
	c.do("+OK", "XGROUP", "CREATE", key, "g", "$")
	return s
}

// step is a command that is measured.
type step struct {
	name string
	next func(*stream) exchange
}

// cycle is a sequence of steps that leaves a stream as long as it was, with all entries acknowledged.
func cycle() []step {
	add, deliver, ack := step{"XADD", (*stream).add}, step{"XREADGROUP", (*stream).deliver}, step{"XACK", (*stream).ack}
	return []step{
		add, deliver, ack, {"XTRIM MAXLEN", (*stream).trimByLength},
		add, deliver, ack, {"XTRIM MINID", (*stream).trimByID},
		{"XADD MAXLEN", (*stream).addCapped}, deliver, ack,
		{"XRANGE, one place", (*stream).centre},
	}
}

// side is one of two streams that are compared.
type side struct {
	client
	*stream
}

// costs returns the server's CPU time for each command of steps, in microseconds.
func (s side) costs(steps []step, requests int) map[string]float64 {
	spent, sent := map[string]time.Duration{}, map[string]int{}
	for range requests / portion {
		for _, st := range steps {
			spent[st.name] += s.pipeline(portion, func() exchange { return st.next(s.stream) })
			sent[st.name] += portion
		}
	}
	costs := map[string]float64{}
	for name, n := range sent {
		costs[name] = float64(spent[name].Microseconds()) / float64(n)
	}
	return costs
}

// compare gives both sides their turn in each round, and prints the medians. It returns the steps that cost b more than twice as much as a.
func compare(t *testing.T, steps []step, a, b side) (dear []string) {
	var rounds [][2]map[string]float64
	requests := harness.Number(t, "REQUESTS", 20000, 200)
	for range harness.Number(t, "ROUNDS", 5, 1) {
		rounds = append(rounds, [2]map[string]float64{a.costs(steps, requests), b.costs(steps, requests)})
	}
	t.Logf("%-20s %9s %9s %7s", "CPU us, medians", a.key, b.key, "ratio")
	for i, st := range steps {
		if slices.ContainsFunc(steps[:i], func(earlier step) bool { return earlier.name == st.name }) {
			continue
		}
		var first, second, ratios []float64
		for _, r := range rounds {
			first, second, ratios = append(first, r[0][st.name]), append(second, r[1][st.name]), append(ratios, r[1][st.name]/r[0][st.name])
		}
		t.Logf("%-20s %9.1f %9.1f %6.2fx of %.2f", st.name, median(first), median(second), median(ratios), ratios)
		if median(ratios) > 2 {
			dear = append(dear, st.name)
		}
	}
	return dear
}

func median(samples []float64) float64 { return slices.Sorted(slices.Values(samples))[len(samples)/2] }

func startNode(t *testing.T) (*harness.Node, client) {
	node := harness.StartRondo(t, harness.Options{})
	return node, client{t, harness.Dial(t, node.Clients), func() time.Duration { return exactCPU(node.PID()) }}
}

func TestLongStream(t *testing.T) {
	node, c := startNode(t)
	entries := harness.Number(t, "ENTRIES", 10_000_000, 3000)
	long := newStream(c, "long", entries)
	t.Logf("%d entries of 100 bytes: %v of CPU, %d MB on disk", entries, node.CPU(), diskOf(node).all)
	a, b := side{c, newStream(c, "short", shortEntries)}, side{c, long}
	dear := compareUncached(t, b)
	dear = append(dear, compare(t, cycle(), a, b)...)
	b.readMiddle()
	dear = append(dear, compare(t, []step{{"XRANGE, read before", (*stream).middle}}, a, b)...)
	testenv.FullOnly(t, "CPU time", func() { // a short run has too few commands to tell
		if len(dear) > 0 {
			t.Errorf("more than twice the CPU time on the long stream: %q", dear)
		}
	})
	t.Logf("XTRIM of half the stream: %v of CPU on the short stream, %v on the long stream", a.trimHalf(), b.trimHalf())
	t.Logf("DEL: %v of CPU", c.do(integer(1), "DEL", long.key))
}

// compareUncached compares reads at random places of the long stream with such reads on a second node, which has as many entries in short
// streams. Both nodes miss their block cache equally often. A single short stream is always cached, so it would not show the cost of length.
func compareUncached(t *testing.T, long side) (dear []string) {
	_, c := startNode(t)
	short := make([]*stream, max(1, long.length()/shortEntries))
	for i := range short {
		short[i] = newStream(c, "short"+strconv.Itoa(i), shortEntries)
	}
	for _, s := range short {
		c.do(integer(shortEntries), "XLEN", s.key) // the long stream's key row is cached too
	}
	anywhere := step{"XRANGE, any place", func(s *stream) exchange {
		if s != long.stream {
			s = short[rand.IntN(len(short))]
		}
		return s.middle()
	}}
	return compare(t, []step{anywhere}, side{c, short[0]}, long)
}

// readMiddle reads the middle half of the stream, which brings it into the block cache as far as it fits.
func (s side) readMiddle() {
	for n := s.first + s.length()/4; n < s.first+s.length()*3/4; n += portion {
		s.do("*"+strconv.Itoa(portion)+"\r\n", "XRANGE", s.key, id(n), "+", "COUNT", strconv.Itoa(portion))
	}
}

// trimHalf returns the CPU time of one XTRIM that removes half of the entries.
func (s side) trimHalf() time.Duration {
	s.do(integer(s.length()), "XLEN", s.key)
	removed := s.length() / 2
	s.first += removed
	spent := s.do(integer(removed), "XTRIM", s.key, "MAXLEN", strconv.Itoa(s.length()))
	s.do(integer(s.length()), "XLEN", s.key)
	s.do("*1\r\n*2\r\n"+bulk(id(s.first)), "XRANGE", s.key, "-", "+", "COUNT", "1")
	return spent
}
