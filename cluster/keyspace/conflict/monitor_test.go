package conflict

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

// lines is a log whose writer blocks until the test takes the line.
type lines chan string

func (l lines) Write(b []byte) (int, error) {
	_, line, _ := strings.Cut(strings.TrimSpace(string(b)), `a write" `)
	l <- line
	return len(b), nil
}

// take returns the lines that the monitor has to log now.
func (l lines) take() (all []string) {
	for {
		synctest.Wait()
		select {
		case line := <-l:
			all = append(all, line)
		default:
			return all
		}
	}
}

func start(t *testing.T, prefixes ...string) (*Monitor, lines) {
	log := make(lines)
	m := NewMonitor(prefixes, slog.New(slog.NewTextHandler(log, nil)))
	go m.Run(t.Context())
	return m, log
}

func discard(m *Monitor, key string, writes int) {
	m.Discarded(object.KeyRef{Name: []byte(key)}, &object.Loss{Writes: writes})
}

func TestCountsByLongestPrefix(t *testing.T) {
	m := NewMonitor([]string{"a:", "a:b:", "\xff", `\xff`, "(none)", "größe:", "a:"}, slog.New(slog.DiscardHandler))
	discard(m, "a:1", 1)
	discard(m, "a:b:1", 2)
	discard(m, "a:b", 4)
	discard(m, "a", 8)
	discard(m, "", 16)
	m.Siblings([]byte("\xff1"))
	want := []Counts{{"größe:", 0, 0}, {`\x28none)`, 0, 0}, {`\\xff`, 0, 0}, {"a:b:", 2, 0}, {"a:", 5, 0}, {`\xff`, 0, 1}, {"(none)", 24, 0}}
	if got := m.Counts(); !slices.Equal(got, want) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
}

func TestEachKeyspaceHasItsOwnRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, log := start(t, "noisy:", "quiet:")
		expect := func(want ...string) {
			t.Helper()
			var got []string
			for _, line := range log.take() {
				words := strings.Fields(line)
				got = append(got, words[2]+" "+words[len(words)-1])
			}
			if !slices.Equal(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		}
		discard(m, "noisy:1", 3)
		expect("key=noisy:1 skipped=0")
		time.Sleep(logEvery - time.Nanosecond)
		for range 1000 {
			discard(m, "noisy:2", 1)
		}
		discard(m, "quiet:1", 1)
		expect("key=quiet:1 skipped=0")
		time.Sleep(time.Nanosecond)
		discard(m, "noisy:3", 1)
		expect("key=noisy:3 skipped=1002")

		// Nobody reads the log for a long time. Reports still return, and every write is accounted for.
		for range 10 {
			time.Sleep(logEvery)
			discard(m, "noisy:4", 1)
		}
		expect("key=noisy:4 skipped=0")
		discard(m, "noisy:5", 1)
		expect("key=noisy:5 skipped=9")
	})
}

func TestLogLine(t *testing.T) {
	winner, loser := object.Stamp{HLC: object.HLCOf(20), Node: 0xb, Inc: 2}, object.Stamp{HLC: object.HLCOf(10), Node: 0xa, Inc: 1}
	const won, lost = " winner_stamp=20.0@000000000000000b/2", " loser_stamp=10.0@000000000000000a/1 loser_node=000000000000000a loser_bytes=7 skipped=0"
	const both = won + " winner_node=000000000000000b" + lost
	for _, c := range []struct {
		key, sub string
		kind     object.LossKind
		want     string
	}{
		{"größe", "", object.LostValue, "key=größe discarded=value" + both},
		{"a\xff\n", "\x01名", object.LostRemoval, `key=a\xff\x0a field=名 discarded=removal` + both},
		{"k", "\x03m", object.LostValue, "key=k member=m discarded=value" + both},
		{"k", "\x05\x80\x01", object.LostValue, "key=k position=8001 discarded=value" + both},
		{strings.Repeat("名", 100), "", object.LostExpiry, `key="` + strings.Repeat("名", 42) + `... (300 bytes)" discarded=expiry` + won + lost},
	} {
		synctest.Test(t, func(t *testing.T) {
			m, log := start(t)
			key := object.KeyRef{DB: 3, Name: []byte(c.key)}
			m.Discarded(key, &object.Loss{Writes: 1, Kind: c.kind, Sub: []byte(c.sub), Winner: winner, Loser: loser, Bytes: 7})
			clear(key.Name) // the caller reuses its buffer
			if got, want := log.take(), "keyspace=(none) db=3 "+c.want; len(got) != 1 || got[0] != want {
				t.Errorf("got  %q\nwant %q", got, want)
			}
		})
	}
}
