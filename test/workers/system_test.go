//go:build blackbox

package workers

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/internal/proc"
	"github.com/rondokv/rondo/test/harness"
)

const (
	// stalled is how long the test waits without progress. Bull and BullMQ take up to 90 seconds to recover a job.
	stalled = 2 * time.Minute
	tick    = 5 * time.Millisecond
)

// system is the running producer and worker of an application.
type system struct {
	application
	t        *testing.T
	dir, url string
	donePath string
	backlog  int // how many jobs the producer may be ahead of the worker

	numbers  io.Writer      // of jobs for the producer
	accepts  *bufio.Scanner // of the producer
	accepted atomic.Int64
	ended    chan string // the role of a program that has ended
	logs     []*tail

	mu   sync.Mutex
	runs *tail           // of the file at donePath
	done map[string]bool // by the job's number
	ran  int
}

func startSystem(t *testing.T, a application, dir, url string) *system {
	s := &system{application: a, t: t, dir: dir, url: url, ended: make(chan string, 2), done: map[string]bool{}}
	s.runs, s.backlog = newTail(t, "done"), min(jobsInPhase(t), 100)
	s.donePath = s.runs.file.Name()
	w := s.command("worker", a.worker)
	w.Stdout = w.Stderr
	s.start("worker", w)
	p := s.command("producer", a.producer)
	var err error
	if s.numbers, err = p.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	out, err := p.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	s.accepts = bufio.NewScanner(out)
	s.start("producer", p)
	t.Cleanup(func() {
		if errs := s.newErrors(); t.Failed() && errs != nil {
			t.Logf("errors since the last phase:\n%s", excerpt(errs))
		}
	})
	return s
}

func (s *system) command(role, line string) *exec.Cmd {
	log := newTail(s.t, role)
	s.logs = append(s.logs, log)
	argv := strings.Fields(strings.ReplaceAll(line, "$REDIS_URL", s.url))
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Env = append(os.Environ(), "REDIS_URL="+s.url, "DONE_FILE="+s.donePath)
	cmd.Dir, cmd.Stderr = s.dir, log.file
	return cmd
}

// start starts a program, which ends with the test together with its children.
func (s *system) start(role string, cmd *exec.Cmd) {
	p, err := proc.Start(cmd, proc.Options{OwnGroup: true})
	if err != nil {
		s.t.Fatal(err)
	}
	var waiting sync.WaitGroup
	waiting.Go(func() {
		<-p.Done()
		s.ended <- role
	})
	s.t.Cleanup(func() {
		_ = syscall.Kill(-p.PID(), syscall.SIGKILL) // it may have ended
		waiting.Wait()
	})
}

// phase keeps the worker busy while events runs, and then checks that every accepted job is done. A flawless phase allows no error and no second run.
func (s *system) phase(name string, flawless bool, events func()) {
	began := time.Now()
	doneBefore, ranBefore := s.count()
	ctx, stop := context.WithCancel(s.t.Context())
	defer stop()
	var fed atomic.Bool
	go func() { // after a failure it ends with the producer
		s.feed(ctx)
		fed.Store(true)
	}()
	events()
	stop()
	s.await(func(done int) bool { return fed.Load() && done >= int(s.accepted.Load()) })
	s.awaitEmpty()

	done, ran := s.count()
	jobs, errs := done-doneBefore, s.newErrors()
	repeats := ran - ranBefore - jobs
	s.t.Logf("%s: %d jobs accepted and done in %.0f s, %d second runs, %d lines of errors\n%s",
		name, jobs, time.Since(began).Seconds(), repeats, len(errs), excerpt(errs))
	if accepted := int(s.accepted.Load()); done != accepted {
		s.t.Errorf("%s: %d different jobs are done, but %d were accepted", name, done, accepted)
	}
	if flawless && repeats+len(errs) > 0 {
		s.t.Errorf("%s: want no second run and no error", name)
	}
}

// feed has the producer send jobs until ctx or the producer ends.
func (s *system) feed(ctx context.Context) {
	for ctx.Err() == nil {
		next := int(s.accepted.Load())
		if done, _ := s.count(); next-done >= s.backlog {
			time.Sleep(tick)
			continue
		}
		if _, err := fmt.Fprintln(s.numbers, next); err != nil || !s.accepts.Scan() {
			return
		}
		s.accepted.Add(1)
	}
}

// advance waits until so many more jobs are done.
func (s *system) advance(jobs int) {
	s.t.Helper()
	before, _ := s.count()
	s.await(func(done int) bool { return done >= before+jobs })
}

// await waits for a condition on the number of jobs that are done.
func (s *system) await(until func(done int) bool) {
	s.t.Helper()
	last, progress := 0, time.Now()
	for {
		done, _ := s.count()
		if done > last {
			last, progress = done, time.Now()
		}
		select {
		case role := <-s.ended:
			s.t.Fatalf("the %s has ended after %d jobs", role, done)
		case <-time.After(tick):
		}
		if until(done) {
			return
		}
		if time.Since(progress) > stalled {
			s.t.Fatalf("no progress: %d jobs were accepted, and %d are done; among the missing are %v", s.accepted.Load(), done, s.missing())
		}
	}
}

// awaitEmpty waits until the server has no job that waits or runs. A job that stayed there would run again later.
func (s *system) awaitEmpty() {
	options, err := redis.ParseURL(s.url)
	if err != nil {
		s.t.Fatal(err)
	}
	client := redis.NewClient(options)
	defer func() { _ = client.Close() }()
	for _, key := range s.keys {
		harness.Eventually(s.t, stalled, "empty queues", func() error {
			n, err := client.Exists(s.t.Context(), key).Result()
			if client.Type(s.t.Context(), key).Val() == "stream" { // it outlives its entries
				n, err = client.XLen(s.t.Context(), key).Result()
			}
			if err == nil && n > 0 {
				err = fmt.Errorf("all jobs are done, but %s is not empty", key)
			}
			return err
		})
	}
}

// count returns how many different jobs were done, and how many runs there were.
func (s *system) count() (done, ran int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, number := range s.runs.lines() {
		s.done[number] = true
		s.ran++
	}
	return len(s.done), s.ran
}

// missing returns the first few jobs that were accepted and are not done.
func (s *system) missing() (numbers []int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for n := int64(0); n < s.accepted.Load() && len(numbers) < 10; n++ {
		if !s.done[fmt.Sprint(n)] {
			numbers = append(numbers, n)
		}
	}
	return numbers
}

// newErrors returns the lines that the programs have logged since the last call, except for routine lines.
func (s *system) newErrors() (errs []string) {
	routine := regexp.MustCompile(s.routine)
	for _, log := range s.logs {
		for _, line := range log.lines() {
			if line != "" && (s.routine == "" || !routine.MatchString(line)) {
				errs = append(errs, filepath.Base(log.file.Name())+": "+line)
			}
		}
	}
	return errs
}

// excerpt joins the first and the last lines.
func excerpt(lines []string) string {
	const each = 25
	if len(lines) > 2*each {
		return strings.Join(lines[:each], "\n") + "\n...\n" + strings.Join(lines[len(lines)-each:], "\n")
	}
	return strings.Join(lines, "\n")
}

// tail follows a file to which programs append.
type tail struct {
	file *os.File
	read int64
}

func newTail(t *testing.T, name string) *tail {
	f, err := os.OpenFile(filepath.Join(t.TempDir(), name), os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	return &tail{file: f}
}

// lines returns the whole lines that are new.
func (l *tail) lines() (lines []string) {
	text, _ := io.ReadAll(io.NewSectionReader(l.file, l.read, 1<<40)) // the file is closed when the test has ended
	for line := range strings.Lines(string(text)) {
		if whole, ok := strings.CutSuffix(line, "\n"); ok {
			lines = append(lines, whole)
			l.read += int64(len(line))
		}
	}
	return lines
}
