//go:build blackbox

package workers

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/rondokv/rondo/cmd/internal/blackbox/harness"
)

// stalled is how long the test waits without any job being done before it gives up.
const stalled = 2 * time.Minute

const python = "/usr/bin/python3" // Debian's packages are for this one

func TestWorkersOutliveOtherNodes(t *testing.T) {
	jobs, kills := harness.Number(t, "WORKER_JOBS", 20000, 600), harness.Number(t, "WORKER_KILLS", 20, 2)
	if exec.Command(python, "-c", "import celery").Run() != nil {
		harness.Missing(t, "python3-celery")
	}
	sidekiq, ruby := harness.Tool(t, "sidekiq"), harness.Tool(t, "ruby")
	ring := harness.StartRing(t, 3, harness.Options{})
	url := "redis://" + ring.Nodes[0].Forward
	systems := []*system{
		startSystem(t, "celery", url, []string{python, "-B", "celery_jobs.py"},
			[]string{python, "-B", "-m", "celery", "-A", "celery_jobs", "worker", "-Q", "q0,q1,q2", "-c", "2"}),
		startSystem(t, "sidekiq", url, []string{ruby, "sidekiq_jobs.rb"},
			[]string{sidekiq, "-r", "./sidekiq_jobs.rb", "-q", "q0", "-q", "q1", "-q", "q2"}),
	}
	doJobs(t, ring, systems, jobs, kills, func(i int) *harness.Node { return ring.Nodes[1+i%2] })
}

// doJobs has each system do so many jobs while nodes of the ring are killed. choose returns the node for each kill, just before it. Without kills
// ring and choose may be nil.
func doJobs(t *testing.T, ring *harness.Ring, systems []*system, jobs, kills int, choose func(kill int) *harness.Node) {
	// The jobs come in portions: the first shows that the workers run, and each kill falls into the middle of another.
	sent := 0
	portion := func(upTo int, middle func()) {
		var running sync.WaitGroup
		for _, s := range systems {
			running.Go(func() { s.send(sent, upTo) })
		}
		for _, s := range systems {
			s.await(sent + (upTo-sent)/4)
		}
		middle()
		running.Wait()
		sent = upTo
	}
	portion(jobs/(kills+1), func() {})
	for i := range kills {
		var victim *harness.Node
		portion(jobs*(i+2)/(kills+1), func() {
			victim = choose(i)
			victim.Kill()
		})
		victim.Start()
		for _, n := range ring.Nodes {
			awaitLinks(t, n)
		}
		for _, s := range systems {
			s.await(sent)
		}
	}
	for _, s := range systems {
		s.await(jobs)
		done, runs := s.done()
		t.Logf("%s: %d jobs accepted, %d done, %d of the runs were repeats; %d kills; the producer met %d errors",
			s.name, s.accepted.Load(), done, runs-done, kills, strings.Count(s.read("producer.log"), "TIMEOUT"))
		if int(s.accepted.Load()) != jobs || done != jobs {
			t.Errorf("%s: want %d jobs accepted and done", s.name, jobs)
		}
	}
}

// awaitLinks waits until a node has links to both others. It may hold one of them down for failing so often.
func awaitLinks(t *testing.T, n *harness.Node) {
	t.Helper()
	for end := time.Now().Add(stalled); ; time.Sleep(20 * time.Millisecond) {
		if up, err := n.Metric("rondo_link_up", ""); err == nil && up == 2 {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("the node at %s lacks a link:\n%s", n.Clients, n.LogTail())
		}
	}
}

// system is the producer and the worker of one job system.
type system struct {
	t         *testing.T
	name, dir string
	env       []string
	numbers   io.Writer      // of jobs for the producer
	accepts   *bufio.Scanner // of the producer
	accepted  atomic.Int64
	ended     chan struct{} // closed when the worker has ended
}

func startSystem(t *testing.T, name, url string, producer, worker []string) *system {
	s := &system{t: t, name: name, dir: t.TempDir()}
	s.env = append(os.Environ(), "REDIS_URL="+url, "DONE_FILE="+filepath.Join(s.dir, "done"))
	w := s.command("worker.log", worker)
	w.Stdout = w.Stderr
	s.ended = s.start(w)
	p := s.command("producer.log", producer)
	var err error
	if s.numbers, err = p.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	out, err := p.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	s.accepts = bufio.NewScanner(out)
	s.start(p)
	return s
}

func (s *system) command(log string, argv []string) *exec.Cmd {
	f, err := os.Create(filepath.Join(s.dir, log))
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = f.Close() })
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Dir, cmd.Env, cmd.Stderr, cmd.SysProcAttr = "testdata", s.env, f, &syscall.SysProcAttr{Setpgid: true}
	return cmd
}

// start starts a program, which ends with the test together with its children. The channel is closed when it has ended.
func (s *system) start(cmd *exec.Cmd) chan struct{} {
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		_ = cmd.Wait() // it is killed
		close(ended)
	}()
	s.t.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // it may have ended
		<-ended
	})
	return ended
}

// send has the producer send the jobs of [from, to), and returns when they are accepted or the producer has ended.
func (s *system) send(from, to int) {
	for i := from; i < to; i++ {
		if _, err := fmt.Fprintln(s.numbers, i); err != nil || !s.accepts.Scan() {
			return
		}
		s.accepted.Add(1)
	}
}

// await waits until so many different jobs are done.
func (s *system) await(jobs int) {
	s.t.Helper()
	last, progress := 0, time.Now()
	for {
		done, _ := s.done()
		if done > last {
			last, progress = done, time.Now()
		}
		select {
		case <-s.ended:
			s.t.Fatalf("%s: the worker has ended after %d jobs:\n%s", s.name, done, s.logs())
		case <-time.After(20 * time.Millisecond):
		}
		if done >= jobs {
			return
		}
		if time.Since(progress) > stalled {
			s.t.Fatalf("%s: %d jobs were accepted, and only %d are done:\n%s", s.name, s.accepted.Load(), done, s.logs())
		}
	}
}

// done returns how many different jobs were done, and how many runs there were.
func (s *system) done() (jobs, runs int) {
	text := s.read("done")
	seen := map[string]bool{}
	for number := range strings.FieldsSeq(text[:strings.LastIndexByte(text, '\n')+1]) {
		seen[number] = true
		runs++
	}
	return len(seen), runs
}

func (s *system) read(file string) string {
	b, _ := os.ReadFile(filepath.Join(s.dir, file)) // it may not be there yet
	return string(b)
}

// logs returns the ends of the programs' logs, without Sidekiq's lines for each job.
func (s *system) logs() (tails string) {
	for _, file := range []string{"producer.log", "worker.log"} {
		var kept strings.Builder
		for line := range strings.Lines(s.read(file)) {
			if !strings.Contains(line, "class=Note") {
				kept.WriteString(line)
			}
		}
		tails += file + ":\n" + kept.String()[max(0, kept.Len()-5000):]
	}
	return tails
}
