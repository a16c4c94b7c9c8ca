//go:build blackbox

package chaos

import (
	"bufio"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/ledger"
	"github.com/rondokv/rondo/test/linear"
	"github.com/rondokv/rondo/test/serial"
	"github.com/rondokv/rondo/test/stress"
)

// application is one client of TestEndurance. Its functions return an error if they may be retried, and report wrong data.
type application struct {
	name  string
	open  func(*stress.Worker) error // before the first step; may be nil
	step  func(*stress.Worker) error
	audit func(*stress.Worker) error // after the last step, and again after the restore; may be nil
}

// call sends commands, and returns the last reply.
func call(c *stress.Worker, commands ...[]string) (string, error) {
	r := c.Run(commands[0][0], commands...)
	return r.Text, r.Err()
}

// inTurn returns a function that calls do for 0 to count-1. After an error, the next call resumes at the same number.
func inTurn(count int, do func(c *stress.Worker, i int) error) func(*stress.Worker) error {
	next := 0
	return func(c *stress.Worker) error {
		for ; next < count; next++ {
			if err := do(c, next); err != nil {
				return err
			}
		}
		next = 0
		return nil
	}
}

// noiseOf returns the value of a key: 8 KiB that cannot be compressed.
func noiseOf(key string) string {
	var seed [32]byte
	copy(seed[:], key)
	value := make([]byte, 8<<10)
	_, _ = rand.NewChaCha8(seed).Read(value) // it never fails
	return string(value)
}

// archiveApplication writes its keys once, so they move to the tier.
func archiveApplication() *application {
	const keys = 800
	read := func(c *stress.Worker, i int) error {
		key := fmt.Sprint("archive:", i)
		reply, err := call(c, []string{"GET", key})
		if err == nil && !strings.Contains(reply, noiseOf(key)) {
			c.Report("archive", fmt.Errorf("%s is %.40q", key, reply))
		}
		return err
	}
	return &application{
		name: "archive",
		open: inTurn(keys, func(c *stress.Worker, i int) error {
			key := fmt.Sprint("archive:", i)
			_, err := call(c, []string{"SET", key, noiseOf(key)})
			return err
		}),
		step:  func(c *stress.Worker) error { return read(c, c.Rand.IntN(keys)) },
		audit: inTurn(keys, read),
	}
}

// cacheApplication stores each page that it misses. A third of the pages expire soon, and the rest exceed maxmemory.
func cacheApplication() *application {
	visit := func(c *stress.Worker, _ int) error {
		key := fmt.Sprint("page:", c.Rand.IntN(10_000))
		reply, err := call(c, []string{"GET", key})
		if reply == "$-1\r\n" {
			_, err = call(c, stress.Multi([]string{"SET", key, noiseOf(key)}, []string{"EXPIRE", key, stress.Pick(c.Rand, "5", "600", "600")})...)
		} else if err == nil && !strings.Contains(reply, noiseOf(key)) {
			c.Report("cache", fmt.Errorf("%s is %.40q", key, reply))
		}
		return err
	}
	return &application{name: "cache", open: inTurn(2000, visit), step: inTurn(6, visit)}
}

func bankApplication(l *stress.Load) *application {
	b := &bank{load: l, name: "bank", most: 3, counted: true, Bank: serial.Bank{Accounts: 20}}
	return &application{
		name: bankWorkload,
		open: b.open,
		step: func(c *stress.Worker) error {
			if c.Rand.IntN(10) == 0 {
				b.read(c, stress.Pick(c.Rand, readForms()...))
			}
			t := b.transfer(c, stress.Pick(c.Rand, transferForms()...))
			if t.Fate != linear.Done {
				return errors.New(t.Reply)
			}
			return nil
		},
		audit: func(c *stress.Worker) error {
			b.counts = nil
			return errors.Join(b.audit(c), b.touch(c))
		},
	}
}

// documentApplication writes rising numbers to the members of JSON documents. It checks each member before it overwrites the member.
func documentApplication() *application {
	const documents, members = 20, 400
	var written [members]ledger.Register
	key := func(i int) string { return fmt.Sprint("document:", i%documents) }
	path := func(i int) string { return fmt.Sprint(".m", i) }
	write := func(c *stress.Worker, i int) error {
		n := written[i].Send(ledger.State{})
		r := c.Do("JSON.SET", key(i), path(i), strconv.Itoa(n))
		c.Report("JSON", written[i].End(n, r.Outcome))
		return r.Err()
	}
	check := func(c *stress.Worker, i int) error {
		written[i].Key = key(i) + path(i)
		r := c.Do("JSON.GET", key(i), path(i))
		if r.OK() {
			c.Report("JSON", written[i].Judge(written[i].Floor(), ledger.State{Number: r.Number()}))
		}
		return r.Err()
	}
	next := 0
	return &application{
		name: "JSON",
		open: inTurn(members, func(c *stress.Worker, i int) error {
			if _, err := call(c, []string{"JSON.SET", key(i), "$", `{"text":"` + strings.Repeat("x", 200*(i%documents)) + `"}`, "NX"}); err != nil {
				return err
			}
			return write(c, i)
		}),
		step: func(c *stress.Worker) error {
			next = (next + 1) % members
			if err := check(c, next); err != nil {
				return err
			}
			return write(c, next)
		},
		audit: inTurn(members, check),
	}
}

// streamApplication adds numbers to a capped stream. A consumer group must deliver every acknowledged number.
func streamApplication() *application {
	entry := regexp.MustCompile(`(\d+-\d+)\r\n\*2\r\n\$6\r\nnumber\r\n\$\d+\r\n(\d+)`)
	sent, last, undelivered := 0, "", map[string]bool{}
	consume := func(c *stress.Worker) error {
		for _, from := range []string{"0", ">"} { // an entry is pending if a reply was lost
			reply, err := call(c, []string{"XREADGROUP", "GROUP", "readers", "reader", "STREAMS", "events", from})
			if err != nil {
				return err
			}
			for _, match := range entry.FindAllStringSubmatch(reply, -1) {
				delete(undelivered, match[2])
				if _, err := call(c, []string{"XACK", "events", "readers", match[1]}); err != nil {
					return err
				}
			}
		}
		return nil
	}
	return &application{
		name: "stream",
		open: func(c *stress.Worker) error {
			_, err := call(c, stress.Multi([]string{"DEL", "events"}, []string{"XGROUP", "CREATE", "events", "readers", "0", "MKSTREAM"})...)
			return err
		},
		step: func(c *stress.Worker) error {
			if err := consume(c); err != nil {
				return err
			}
			sent++
			_, err := call(c, []string{"XADD", "events", "MAXLEN", "500", "*", "number", strconv.Itoa(sent)})
			if err == nil {
				last = strconv.Itoa(sent)
				undelivered[last] = true
			}
			return err
		},
		audit: func(c *stress.Worker) error {
			if err := consume(c); err != nil {
				return err
			}
			reply, err := call(c, []string{"XRANGE", "events", "-", "+"})
			if kept := strings.Contains(reply, "\n"+last+"\r"); err == nil && (len(undelivered) > 0 || !kept) {
				c.Report("stream", fmt.Errorf("never delivered: %v; the last entry exists: %v", undelivered, kept))
			}
			return err
		},
	}
}

// queueApplications starts a producer and a worker of BullMQ, each at a node that is spared.
func queueApplications(s *scene) []*application {
	donePath := filepath.Join(s.dir, "jobs")
	command := func(role string, n *harness.Node) *exec.Cmd {
		cmd := exec.Command("node", "testdata/endurance_jobs.js", role)
		cmd.Env = append(os.Environ(), "REDIS_URL=redis://"+n.Forward, "DONE_FILE="+donePath)
		return cmd
	}
	producer := command("producer", s.spared[0])
	numbers, inErr := producer.StdinPipe()
	out, outErr := producer.StdoutPipe()
	if err := errors.Join(inErr, outErr); err != nil {
		s.t.Fatal(err)
	}
	process := startInGroup(s.t, producer, filepath.Join(s.dir, "producer.log"))
	startInGroup(s.t, command("worker", s.spared[1]), filepath.Join(s.dir, "worker.log"))
	accepts, accepted, doneBytes := bufio.NewReader(out), 0, int64(0)
	return []*application{{
		name: "BullMQ producer",
		step: func(*stress.Worker) error {
			hung := time.AfterFunc(s.Patience, process.Kill)
			defer hung.Stop()
			if _, err := fmt.Fprintln(numbers, accepted); err != nil {
				return err
			}
			_, err := accepts.ReadString('\n')
			if err == nil {
				accepted++
			}
			return err
		},
		audit: func(c *stress.Worker) error {
			r := transact(s.load, c, "audit", []string{"GET", "bull:notes:id"})
			if r.fate != linear.Done || r.values[0].n < accepted {
				return fmt.Errorf("%d jobs were accepted, but the queue's counter is %+v", accepted, r)
			}
			return nil
		},
	}, {
		name: "BullMQ worker",
		step: func(*stress.Worker) error {
			info, err := os.Stat(donePath)
			if err != nil || info.Size() == doneBytes {
				return errors.New("no further job is done")
			}
			doneBytes = info.Size()
			return nil
		},
		audit: func(*stress.Worker) error { return checkJobsDone(donePath, accepted) },
	}}
}

// checkJobsDone checks that a file has all numbers below accepted.
func checkJobsDone(path string, accepted int) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	done := map[string]bool{}
	for job := range strings.FieldsSeq(string(text)) {
		done[job] = true
	}
	for job := range accepted {
		if !done[strconv.Itoa(job)] {
			return fmt.Errorf("job %d is not done; %d of %d jobs are", job, len(done), accepted)
		}
	}
	return nil
}
