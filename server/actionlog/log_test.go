package actionlog

import (
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/internal/logging"
)

func TestTextStaysInOneShortLine(t *testing.T) {
	var out strings.Builder
	forged := strings.Repeat("\nlevel=INFO \x1b[2J é", 1000)
	Write(slog.New(slog.NewTextHandler(&out, nil)), Entry{User: forged, Action: "flushall", Outcome: OK, Details: forged, Error: forged})
	line := strings.TrimSuffix(out.String(), "\n")
	if strings.ContainsAny(line, "\n\x1b") || len(line) > 4000 || !strings.HasSuffix(line, `..."`) {
		t.Errorf("%d bytes: %s", len(line), line)
	}
}

func TestFloodHidesNoOtherAction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		limiter := logging.NewLimiter(slog.NewTextHandler(&out, nil))
		log := slog.New(limiter)
		for i := range 2 * userLines {
			Write(log, Entry{User: strconv.Itoa(i), Action: Login, Outcome: Denied})
			Write(log, Entry{User: "ann", Action: "flushdb", Outcome: OK})
		}
		Write(log, Entry{User: "bob", Action: "flushdb", Outcome: OK})
		Write(log, Entry{User: "ann", Action: "flushall", Outcome: OK})
		Write(log, Entry{User: "ann", Action: "acl|setuser", Outcome: OK})
		limiter.Close()
		for text, want := range map[string]int{
			"action=login": strangerLines + 1, `ann client="" action=flushdb`: userLines + 1, "bob": 1, "flushall": 1, "setuser": 1, "left_out": 2,
		} {
			if got := strings.Count(out.String(), text); got != want {
				t.Errorf("%d lines with %s, want %d", got, text, want)
			}
		}
	})
}
