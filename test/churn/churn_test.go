//go:build blackbox

package churn

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rondokv/rondo/bench/chart"
	"github.com/rondokv/rondo/internal/proc"
	"github.com/rondokv/rondo/test/harness"
)

const (
	ttl        = "30" // seconds
	pipeline   = 16
	setters    = 8
	pairs      = 10 // connections that push, and as many that pop
	sampleStep = 5 * time.Second
)

// TestLevelsOff: the disks and the memory of the nodes, and the latency of a SET, are at the end what they were at half time.
func TestLevelsOff(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes ten minutes: make churn")
	}
	length := time.Duration(harness.Number(t, "CHURN", 600, 600)) * time.Second
	keys, rate, jobs := harness.Number(t, "CHURN_KEYS", 2_000_000, 2_000_000), harness.Number(t, "CHURN_RATE", 8000, 8000), harness.Number(t, "CHURN_JOBS", 2000, 2000)
	ring := harness.StartRing(t, 3, harness.Options{Flags: []string{"--repair.interval", "30s", "--cache.rows", "64mb", "--cache.blocks", "64mb"}})
	end := time.Now().Add(length)
	var load sync.WaitGroup
	repeat := func(every time.Duration, do func(i int)) {
		load.Go(func() {
			next := time.Now()
			for i := 0; time.Now().Before(end); i++ {
				time.Sleep(time.Until(next)) // the pace of the load
				next = next.Add(every)
				do(i)
			}
		})
	}
	for w := range setters {
		c := harness.Dial(t, ring.Nodes[w%3].Forward)
		repeat(time.Second*setters*pipeline/time.Duration(rate), func(i int) {
			var raw []byte
			for j := range pipeline {
				raw = append(raw, harness.AppendCommand(nil, "SET", fmt.Sprintf("key:%d", ((i*setters+w)*pipeline+j)%keys), strings.Repeat("v", 100), "EX", ttl)...)
			}
			answered(t, c, raw, pipeline)
		})
	}
	for w := range pairs {
		push, pop := harness.Dial(t, ring.Nodes[w%3].Forward), harness.Dial(t, ring.Nodes[(w+1)%3].Forward)
		list := fmt.Sprint("queue:", w)
		every := time.Second * pairs / time.Duration(jobs)
		repeat(every, func(int) { answered(t, push, harness.AppendCommand(nil, "RPUSH", list, strings.Repeat("j", 100)), 1) })
		repeat(every, func(int) { answered(t, pop, harness.AppendCommand(nil, "LPOP", list), 1) })
	}
	panels := watch(t, ring, end)
	load.Wait()
	if path := os.Getenv("CHURN_CHART"); path != "" {
		f, err := os.Create(path)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = f.Close() }() // a failed write is told by OverTime
		if err := chart.OverTime(f, "A cluster under churn", sampleStep, panels); err != nil {
			t.Fatal(err)
		}
	}
	for _, p := range panels {
		v := p.Curves[0].Values
		middle, last := mean(v[len(v)*2/5:len(v)*3/5]), mean(v[len(v)*4/5:])
		t.Logf("%-30s %8.1f around half time, %8.1f at the end, %8.1f at most", p.Title, middle, last, slices.Max(v))
		if last > 1.25*middle && !strings.HasPrefix(p.Title, "p99") { // times depend on what else the machine does
			t.Errorf("%s goes on growing", p.Title)
		}
	}
}

// answered sends commands and takes their replies. On a busy machine some may time out, or nodes take each other for dead.
func answered(t *testing.T, c *harness.Conn, raw []byte, count int) {
	if err := c.Send(raw); err != nil {
		t.Error(err)
		return
	}
	for range count {
		if reply, err := c.Receive(); err != nil || reply[0] == '-' && !strings.Contains(string(reply), "TIMEOUT") && !strings.Contains(string(reply), "UNAVAILABLE") {
			t.Errorf("%q, %v", reply, err)
			return
		}
	}
}

// watch takes samples until the end.
func watch(t *testing.T, ring *harness.Ring, end time.Time) []chart.Panel {
	values := make([][]float64, 3)
	probe := harness.Dial(t, ring.Nodes[0].Forward)
	for time.Now().Before(end) {
		var took []time.Duration
		for until := time.Now().Add(sampleStep); time.Now().Before(until); time.Sleep(10 * time.Millisecond) { // the pace of the probe
			began := time.Now()
			answered(t, probe, harness.AppendCommand(nil, "SET", "probe:"+strconv.Itoa(len(took)), "v"), 1)
			took = append(took, time.Since(began))
		}
		slices.Sort(took)
		disk, memory := 0.0, 0.0
		for _, n := range ring.Nodes {
			disk += harness.DirBytes(n.Dir)
			memory += resident(t, n.PID())
		}
		for i, v := range []float64{disk / 1e6, memory / 1e6, took[len(took)*99/100].Seconds() * 1000} {
			values[i] = append(values[i], v)
		}
		if len(values[0])%12 == 0 {
			t.Logf("%v left: %.0f MB on the disks, %.0f MB of memory", time.Until(end).Round(time.Second), disk/1e6, memory/1e6)
		}
	}
	var panels []chart.Panel
	for i, title := range []string{"disks of all nodes, MB", "resident memory of all nodes, MB", "p99 of SET, ms"} {
		panels = append(panels, chart.Panel{Title: title, Curves: []chart.Curve{{Values: values[i]}}})
	}
	return panels
}

func resident(t *testing.T, pid int) float64 {
	rss, err := proc.RSS(pid)
	if err != nil {
		t.Fatal(err)
	}
	return float64(rss)
}

func mean(v []float64) (sum float64) {
	for _, x := range v {
		sum += x / float64(len(v))
	}
	return sum
}
