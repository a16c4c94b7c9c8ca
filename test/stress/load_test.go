package stress

import (
	"bufio"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/ledger"
)

// fake is a server with the commands of Keys and Once. Each 20th write has its flaw.
type fake struct {
	flaw string

	mu     sync.Mutex
	writes int
	values map[string]int
	list   []string
}

func (f *fake) serve(conn net.Conn) {
	for in := bufio.NewScanner(conn); in.Scan(); {
		count, _ := strconv.Atoi(in.Text()[1:])
		args := make([]string, count)
		for i := range args {
			_, _ = in.Scan(), in.Scan() // the length, and then the argument
			args[i] = in.Text()
		}
		if args[0] == "AT" {
			args = args[2:]
		}
		_, _ = conn.Write([]byte(f.answer(args))) // the client notices a failure
	}
	_ = conn.Close()
}

func (f *fake) answer(args []string) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	if args[0] != strings.Fields(f.flaw)[0] {
		return f.run(args)
	}
	if f.writes++; f.writes%20 > 0 {
		return f.run(args)
	}
	switch strings.Fields(f.flaw)[1] {
	case "lost":
		return fmt.Sprintf(":%d\r\n", f.values[args[1]]+1)
	case "refused":
		f.run(args)
		return "-UNAVAILABLE but stored\r\n"
	case "unknown":
		f.run(args)
		return "-TIMEOUT but stored\r\n"
	case "twice":
		f.run(args)
		return f.run(args)
	case "stale":
		return String(strconv.Itoa(f.values[args[1]] - 1))
	}
	return "-ERR unheard of\r\n"
}

func (f *fake) run(args []string) string {
	switch key := args[1]; args[0] {
	case "SET":
		f.values[key], _ = strconv.Atoi(args[2])
	case "INCR":
		f.values[key]++
	case "LPUSH":
		f.list = append(f.list, args[2])
	case "RPOP", "BRPOP":
		if len(f.list) == 0 {
			return "$-1\r\n"
		}
		defer func() { f.list = f.list[1:] }()
		return String(f.list[0])
	}
	if f.values[args[1]] == 0 && args[0] == "GET" {
		return "$-1\r\n"
	}
	return fmt.Sprintf(":%d\r\n", f.values[args[1]])
}

func TestWorkloadsFindFlaws(t *testing.T) {
	all := []string{keysWorkload, onceWorkload, "replies"}
	for flaw, want := range map[string][]string{
		"SET unknown": nil, "INCR unknown": nil, "LPUSH unknown": nil, "BRPOP unknown": nil,
		"SET lost": {keysWorkload}, "SET refused": {keysWorkload}, "GET stale": {keysWorkload}, "SET odd": {"replies"},
		"INCR lost": all[:2], "INCR refused": all[:2], "INCR twice": all[:2],
		"LPUSH lost": {onceWorkload}, "LPUSH refused": {onceWorkload}, "LPUSH twice": {onceWorkload}, "BRPOP twice": {onceWorkload},
	} {
		t.Run(flaw, func(t *testing.T) {
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			harness.Must(t, err)
			defer func() { _ = listener.Close() }()
			f := &fake{flaw: flaw, values: map[string]int{}}
			go func() {
				for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
					go f.serve(conn)
				}
			}()
			l := New(t, &harness.Ring{Nodes: []*harness.Node{{Number: 1, Forward: listener.Addr().String()}}})
			l.Expected = all
			write := NewKeys(l).Writer(3, 1)
			// The flaws hit each workload, since the workloads run one after the other.
			once := NewOnce(l, "{tag}")
			for _, step := range []func(*Worker){write, once.Increment, once.Push, once.Pop} {
				harness.Must(t, l.Insist("", func(w *Worker) error {
					for range 400 {
						step(w)
					}
					return nil
				}))
			}
			l.Audit()
			if got := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return !l.Violated(name) }); !slices.Equal(got, want) {
				t.Errorf("violations of %q, want %q", got, want)
			}
		})
	}
}

func TestNumber(t *testing.T) {
	for text, want := range map[string]int{
		":7\r\n": 7, "$2\r\n12\r\n": 12, "$-1\r\n": 0, "*2\r\n$1\r\n1\r\n$-1\r\n": 0, "*2\r\n$-1\r\n$1\r\n3\r\n": 3, "+OK\r\n": -1, "-TIMEOUT 1\r\n": -1,
	} {
		if got := (Reply{text, ledger.OutcomeOf(text)}).Number(); got != want {
			t.Errorf("%q is %d, want %d", text, got, want)
		}
	}
}

func TestTallies(t *testing.T) {
	l := New(t, nil)
	w := l.newWorker(Spec{Group: "writers"})
	w.Node = &harness.Node{Number: 2}
	l.Begin("kill")
	w.record("SET", Reply{"-TIMEOUT after 800 ms", ledger.Timeout}, time.Millisecond)
	w.record("GET", Reply{}, time.Second)
	l.Begin("pause")
	w.record("SET", Reply{}, time.Millisecond)
	kill := l.Total(Filter{Phase: "kill"})
	got := fmt.Sprint(kill.OK(), kill.Failed(), kill.Disturbed, kill.Errors, kill.Quantile(1).Round(time.Second/10),
		l.Total(Filter{Kind: "SET"}).OK(), l.Recent(Filter{Node: 2}).OK(), l.Recent(Filter{Node: 1}).OK())
	if want := "1 1 2 map[-TIMEOUT after # ms:1] 1s 1 1 0"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
