package logging

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// lines receives what a handler writes.
type lines chan string

func (l lines) Write(p []byte) (int, error) {
	l <- strings.TrimSpace(string(p))
	return len(p), nil
}

func (l lines) expect(t *testing.T, count int, end string) {
	t.Helper()
	synctest.Wait()
	got, last := len(l), ""
	for range got {
		last = <-l
	}
	if got != count || !strings.HasSuffix(last, end) {
		t.Errorf("%d lines that end with %q, want %d and %q", got, last, count, end)
	}
}

func TestLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := make(lines, 10000)
		h := NewLimiter(slog.NewTextHandler(out, &slog.HandlerOptions{Level: slog.LevelDebug}))
		log := slog.New(h)
		flood := func(level slog.Level, count int) {
			for i := range count {
				reused := []int{i}
				log.With("part", "clock").Log(t.Context(), level, "failed", "n", reused)
				reused[0] = -1
			}
		}
		flood(slog.LevelWarn, 5000)
		out.expect(t, burst, "n=[99]")
		log.Warn("another message")
		log.Error("failed")
		flood(slog.LevelDebug, 200)
		out.expect(t, 202, "n=[199]")
		time.Sleep(window)
		out.expect(t, 1, "level=WARN msg=failed part=clock n=[4999] left_out=4899")

		flood(slog.LevelWarn, 50)
		time.Sleep(window)
		out.expect(t, trickle+1, "left_out=39")
		flood(slog.LevelWarn, burst)
		time.Sleep(window)
		out.expect(t, burst, "n=[99]")

		for i := range maxKinds + burst + 8 {
			log.Info(fmt.Sprint(i))
		}
		h.Close()
		out.expect(t, maxKinds+burst+1, "left_out=7")
	})
}
