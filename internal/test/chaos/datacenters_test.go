//go:build blackbox

package chaos

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/internal/dev/delay"
	"github.com/rondokv/rondo/internal/test/harness"
	"github.com/rondokv/rondo/internal/test/ledger"
	"github.com/rondokv/rondo/internal/test/stress"
)

const (
	dcNodes = 3                     // of each datacenter, and copies there
	oneWay  = 30 * time.Millisecond // between them
	// convergeWithin is how long what was written in one datacenter may take to show in the other once they hear each other.
	convergeWithin = 60 * time.Second
)

// dcs are two datacenters of a cluster.
type dcs struct {
	*scene
	names []string
	of    [][]*harness.Node
	links *delay.Network // between the datacenters
	heal  func()         // ends the delay or the cut between them
	table strings.Builder
}

// TestDatacenters has two datacenters 60 ms apart, which lose each other for a while.
func TestDatacenters(t *testing.T) {
	d := &dcs{names: []string{"east", "west"}}
	replicas := fmt.Sprintf("east=%d,west=%d", dcNodes, dcNodes)
	d.scene = newSceneOf(t, 2*dcNodes, harness.Options{FlagsOf: func(number int) []string {
		return []string{"--dc", d.names[(number-1)/dcNodes], "--replicas-by-dc", replicas}
	}})
	d.of = [][]*harness.Node{d.Nodes[:dcNodes], d.Nodes[dcNodes:]}
	defer func() { t.Logf("two datacenters, %v there and back\n%s", 2*oneWay, d.table.String()) }()
	fmt.Fprintf(&d.table, "%-46s %6s %9s %9s %9s %7s %7s %7s\n", "", "calls", "p50", "p90", "longest", "ok", "UNAVAIL", "TIMEOUT")
	d.delay()
	d.await(d.Nodes[0], "AT EACH_QUORUM SET dcs:ready 1")
	d.levels()
	d.checkHold()
	d.apart()
}

// delay slows all links between the datacenters.
func (d *dcs) delay() {
	d.links = delay.NewNetwork()
	d.links.SetRoundTrip(2 * oneWay)
	d.heal = d.net.Delay(d.of[0], d.of[1], d.links)
}

// levels measures what each level costs while all is well. At the local levels nothing leaves the datacenter, wherever the key's primary is;
// at the others a write whose primary is in the other one pays the way there and back once more.
func (d *dcs) levels() {
	calls := harness.Number(d.t, "DCS_CALLS", 200, 15)
	for side := range d.of {
		here, there := d.keys(side, calls)
		for _, level := range []string{"LOCAL_ONE", "LOCAL_QUORUM", "QUORUM", "EACH_QUORUM"} {
			near := strings.HasPrefix(level, "LOCAL_")
			d.expect(near, d.measure("primary here", side, level, "SET", here))
			d.expect(near, d.measure("primary there", side, level, "SET", there))
			d.expect(near, d.measure("together", side, level, "GET", here))
			d.expect(near, d.measure("together", side, level, "GET", there))
		}
	}
}

// expect checks that all calls succeeded. Calls that are not near must have paid the delay of the proxies, which no machine can shorten.
func (d *dcs) expect(near bool, m measured) {
	if m.ends[ledger.OK] != len(m.took) {
		d.t.Errorf("%s: %v", m.name, m.ends)
	}
	if took := m.part(0.5); !near && took < 2*oneWay {
		d.t.Errorf("%s took %v: it cannot have asked the other datacenter", m.name, took)
	}
}

// keys finds so many whose primary is in a datacenter, and so many whose is not.
func (d *dcs) keys(side, count int) (here, there []string) {
	first := regexp.MustCompile(`address\r\n\$[0-9]+\r\n([^\r]+)\r\n`)
	c := harness.Dial(d.t, d.of[side][0].Forward)
	for i := 0; len(here) < count || len(there) < count; i++ {
		key := fmt.Sprintf("dcs:%s:%d", d.names[side], i)
		found := first.FindStringSubmatch(c.Do("KEYINFO", key))
		switch {
		case found == nil:
			d.t.Fatalf("KEYINFO %s names no replica", key)
		case slices.ContainsFunc(d.of[side], func(n *harness.Node) bool { return n.Clients == found[1] }):
			here = append(here, key)
		default:
			there = append(there, key)
		}
	}
	return here[:count], there[:count]
}

// apart cuts the datacenters off from each other and lets them find together again.
func (d *dcs) apart() {
	d.sever()
	<-time.After(noticed)
	for side, nodes := range d.of {
		for _, n := range nodes {
			d.await(n, "AT LOCAL_QUORUM SET dcs:ready 2")
		}
		for _, op := range []string{"SET", "GET"} {
			const some = 20
			if m := d.measure("cut off", side, "LOCAL_QUORUM", op, numbered(d.names[side], 5*some)); m.ends[ledger.OK] != len(m.took) {
				d.t.Errorf("%s: %v", m.name, m.ends)
			}
			for _, level := range []string{"QUORUM", "EACH_QUORUM"} {
				if m := d.measure("cut off", side, level, op, numbered(d.names[side], some)); m.ends[ledger.Refused] != some {
					d.t.Errorf("%s: %v", m.name, m.ends)
				}
			}
		}
	}
	written := d.write()
	began := time.Now()
	d.heal()
	d.delay()
	d.converge(written, began)
}

func (d *dcs) sever() {
	d.heal()
	d.heal = d.net.Cut(d.of[0], d.of[1])
}

// write has each datacenter write keys of its own, and both the same ones. It returns what each key may show.
func (d *dcs) write() map[string][]string {
	const keys = 50
	written := map[string][]string{}
	for side, nodes := range d.of {
		k := &stress.Client{Addr: nodes[1].Forward, Patience: answerWithin}
		for i := range keys {
			value := fmt.Sprintf("%s-%d", d.names[side], i)
			for _, key := range []string{"dcs:" + value, fmt.Sprintf("dcs:both:%d", i)} {
				if reply := k.Do("AT", "LOCAL_QUORUM", "SET", key, value); !reply.OK() {
					d.t.Errorf("SET %s in %s, which is cut off: %s", key, d.names[side], reply)
					continue
				}
				written[key] = append(written[key], value)
				if reply := k.Do("AT", "LOCAL_QUORUM", "GET", key); reply.Value() != value {
					d.t.Errorf("GET %s in %s after it was acknowledged: %s", key, d.names[side], reply)
				}
			}
		}
		k.Close()
	}
	return written
}

// converge waits until all nodes show the same of each key, and that is something that was acknowledged.
func (d *dcs) converge(written map[string][]string, began time.Time) {
	clients := stress.Clients(d.t, d.Nodes)
	for _, level := range []string{"LOCAL_ONE", "LOCAL_QUORUM"} {
		for key, values := range written {
			harness.Eventually(d.t, convergeWithin-time.Since(began), "the nodes agree on "+key+" at "+level, func() error {
				var seen []string
				for _, k := range clients {
					seen = append(seen, k.Do("AT", level, "GET", key).Value())
				}
				return harness.Unless(slices.Min(seen) == slices.Max(seen) && slices.Contains(values, seen[0]), "they show %q of %q", seen, values)
			})
		}
		fmt.Fprintf(&d.table, "%d keys that were written apart are the same on all nodes at %s %v after the cut was mended\n", len(written), level, time.Since(began).Round(time.Millisecond))
	}
}

// numbered are keys that are spread over the ring.
func numbered(name string, count int) (keys []string) {
	for i := range count {
		keys = append(keys, fmt.Sprintf("dcs:%s:%d", name, i))
	}
	return keys
}

// measured is how some calls went.
type measured struct {
	name string
	took []time.Duration // in order of length
	ends [ledger.Outcomes]int
}

// part is the time within which a part of the calls ended.
func (m *measured) part(p float64) time.Duration {
	return m.took[min(int(p*float64(len(m.took))), len(m.took)-1)]
}

// measure makes a call for each key from a datacenter and adds a line to the table.
func (d *dcs) measure(when string, side int, level, op string, keys []string) measured {
	m := measured{name: fmt.Sprintf("%s at %s from %s, %s", op, level, d.names[side], when)}
	k := &stress.Client{Addr: d.of[side][0].Forward, Patience: answerWithin}
	defer k.Close()
	for i, key := range keys {
		args := []string{"AT", level, op, key}
		if op == "SET" {
			args = append(args, strconv.Itoa(i))
		}
		began := time.Now()
		end := d.call(k, strings.HasPrefix(level, "LOCAL_"), args)
		m.took = append(m.took, time.Since(began))
		m.ends[end]++
	}
	slices.Sort(m.took)
	ms := func(t time.Duration) string { return fmt.Sprintf("%.1fms", float64(t.Microseconds())/1000) }
	fmt.Fprintf(&d.table, "%-46s %6d %9s %9s %9s %7d %7d %7d\n", m.name, len(keys), ms(m.part(0.5)), ms(m.part(0.9)), ms(m.part(1)),
		m.ends[ledger.OK], m.ends[ledger.Refused], m.ends[ledger.Timeout])
	return m
}

// call runs a command. During a local call the proxies deliver nothing, so it fails if it waits for the other datacenter.
func (d *dcs) call(k *stress.Client, local bool, args []string) ledger.Outcome {
	if local {
		defer d.links.Hold()()
	}
	return k.Do(args...).Outcome
}

// checkHold shows that a local call can fail.
func (d *dcs) checkHold() {
	k := &stress.Client{Addr: d.Nodes[0].Forward, Patience: answerWithin}
	defer k.Close()
	end := d.call(k, true, []string{"AT", "EACH_QUORUM", "SET", "dcs:held", "1"})
	if end == ledger.OK {
		d.t.Error("a write reached the other datacenter while the proxies were on hold")
	}
}
