//go:build blackbox

package differential

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/differential/luagen"
	"github.com/rondokv/rondo/test/harness"
)

const (
	programsPerBatch = 100
	programsPerSeed  = 1_000_000_000 // DIFF_SEED=2 begins with program 2,000,000,000
	programShrinks   = 3000
)

// TestGeneratedPrograms runs DIFF_PROGRAMS generated Lua programs and compares their traces. DIFF_PROGRAM runs only the program of that seed.
func TestGeneratedPrograms(t *testing.T) {
	finished, lines := 0, 0
	count := comparePrograms(t, luagen.New().Program, func(source string) []string { return []string{"EVAL", source, "0"} }, func(reply []byte) {
		lines += bytes.Count(reply, []byte("\n")) - 2
		if bytes.HasSuffix(reply, []byte(luagen.Finished+"\r\n")) {
			finished++
		}
		if bytes.HasPrefix(reply, []byte("-ERR Error compiling")) {
			t.Errorf("the generator made a syntax error: %s", reply)
		}
	})
	t.Logf("%d programs, %d%% ran to their end, %d lines of trace on average", count, 100*finished/count, lines/count)
	if count >= programsPerBatch && finished < count*3/4 {
		t.Error("too many programs end early to test much")
	}
}

// TestSyntaxErrors compiles DIFF_PROGRAMS damaged programs and compares the error messages.
func TestSyntaxErrors(t *testing.T) {
	refused := 0
	count := comparePrograms(t, luagen.New().Mutant, func(source string) []string { return []string{"SCRIPT", "LOAD", source} }, func(reply []byte) {
		if reply[0] == '-' {
			refused++
		}
	})
	t.Logf("%d programs, %d%% with a syntax error", count, 100*refused/count)
}

// comparePrograms sends a command for each program to both servers, and returns the number of programs. It passes Redis's replies to observe.
func comparePrograms(t *testing.T, generate func(seed uint64) *luagen.Program, command func(source string) []string, observe func(reply []byte)) int {
	t.Helper()
	count := harness.Number(t, "DIFF_PROGRAMS", 50_000, 1_000)
	first := uint64(harness.Number(t, "DIFF_SEED", defaultSeed, defaultSeed)) * programsPerSeed
	if only := harness.Number(t, "DIFF_PROGRAM", -1, -1); only >= 0 {
		first, count = uint64(only), 1
	}
	servers := openBoth(t, startPair(t, Forward))
	sent, failed := 0, 0
	for sent < count && failed < maxDifferences {
		var batch []Step
		for i := range min(programsPerBatch, count-sent) {
			batch = append(batch, Step{Args: command(generate(first + uint64(sent+i)).Source())})
		}
		redis, rondo := servers.play(append(batch, Step{Args: []string{"SCRIPT", "FLUSH"}}))
		for i := range batch {
			observe(redis[i].raw)
			if !bytes.Equal(redis[i].raw, rondo[i].raw) && failed < maxDifferences {
				failed++
				seed := first + uint64(sent+i)
				servers.explain(seed, generate(seed), command)
			}
		}
		sent += len(batch)
	}
	return sent
}

// bothServers is a connection to each server of a pair.
type bothServers struct {
	t            *testing.T
	redis, rondo side
}

// openBoth empties the servers of a pair and connects to them.
func openBoth(t *testing.T, p *Pair) *bothServers {
	t.Helper()
	b := &bothServers{t: t, redis: side{addr: p.Redis, timeout: time.Minute}, rondo: side{addr: p.Rondo, whole: p.Whole, timeout: time.Minute}}
	for _, s := range []*side{&b.redis, &b.rondo} {
		t.Cleanup(s.close)
		if err := s.open(1); err != nil {
			t.Fatal(err)
		}
	}
	return b
}

// play sends one pipeline to both servers at once. A missing reply ends the test.
func (b *bothServers) play(batch []Step) (redis, rondo []answer) {
	theirs := make(chan []answer, 1)
	go func() { theirs <- b.redis.play(batch) }()
	rondo, redis = b.rondo.play(batch), <-theirs
	for name, answers := range map[string][]answer{"redis": redis, "rondo": rondo} {
		if last := len(answers) - 1; answers[last].err != nil {
			b.t.Fatalf("%s: %v, after\n%s", name, answers[last].err, strings.Join(batch[last].Args, " "))
		}
	}
	return redis, rondo
}

// explain shrinks a program whose replies differ, and fails the test with the first lines that differ.
func (b *bothServers) explain(seed uint64, p *luagen.Program, command func(source string) []string) {
	replies := func(source string) (string, string) {
		redis, rondo := b.play([]Step{{Args: command(source)}})
		return string(redis[0].raw), string(rondo[0].raw)
	}
	p.Shrink(programShrinks, func(source string) bool {
		redis, rondo := replies(source)
		return redis != rondo
	})
	redis, rondo := replies(p.Source())
	redis, rondo = fromFirstDifference(redis, rondo)
	b.t.Errorf("DIFF_PROGRAM=%d, shrunk and without the prelude:\n%s\nredis %.400q\nrondo %.400q", seed, strings.TrimSpace(p.Body()), redis, rondo)
}

// fromFirstDifference drops the lines with which two traces begin alike, and their lengths.
func fromFirstDifference(a, b string) (string, string) {
	for {
		lineA, restA, moreA := strings.Cut(a, "\n")
		lineB, restB, moreB := strings.Cut(b, "\n")
		lengths := strings.HasPrefix(lineA, "$") && strings.HasPrefix(lineB, "$")
		if !moreA || !moreB || lineA != lineB && !lengths {
			return a, b
		}
		a, b = restA, restB
	}
}
