package repository

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/backup/archive"
	"github.com/rondokv/rondo/datatype/object"
)

// Times are milliseconds after midnight, at which the backup is made. The range ends after a minute.
func TestRestoreAvoidsPartialFlush(t *testing.T) {
	const latest = 0
	for name, c := range map[string]struct {
		from, to, at int64
		want         string // the time of the point and the warnings, or a part of the error
	}{
		"the first stamp":  {5000, 5050, 5000, "00:05.000 []"},
		"a later stamp":    {5000, 5050, 5020, "00:05.000 [2000-01-01T00:00:05.020Z is within a flush, so the restore goes back 20ms to"},
		"the last stamp":   {5000, 5050, 5050, "00:05.000 [2000"},
		"after the flush":  {5000, 5050, 5051, "00:05.051 []"},
		"a long series":    {5000, 9000, 7000, "Give --at 2000-01-01T00:00:05.000Z for the time before it, or --at 2000-01-01T00:00:09.001Z"},
		"standalone":       {5000, 9000, 7000, "00:07.000 []"},
		"in the backup":    {-20, 30, 10, "began before the restorable range"},
		"the latest time":  {59_990, 60_020, latest, "00:59.990 [2000-01-01T00:01:00.000Z is within a flush, so the restore goes back"},
		"latest in series": {5000, 60_020, latest, "01:00.000 [2000-01-01T00:01:00.000Z is within a flush, so the flushed databases may"},
	} {
		synctest.Test(t, func(t *testing.T) {
			a, midnight := newArchiver(t, inMemory(), "a"), time.Now()
			a.backUp("monday")
			a.report.Flushes = []archive.Flush{{Period: archive.Period{From: a.now().Add(c.from), To: a.now().Add(c.to)}, Databases: object.DBSetOf(0)}}
			time.Sleep(time.Minute)
			a.vouch()
			if name != "standalone" {
				a.report.Members[2], a.report.Replicas[0].N = a.report.Members[1], 3
				check(t, a.writer.Put(t.Context(), a.report))
			}
			var q Query
			if c.at != latest {
				q.At = midnight.Add(time.Duration(c.at) * time.Millisecond)
			}
			if got := pointText(t, a.repo, q); !strings.Contains(got, c.want) {
				t.Errorf("%s: %s; want %s", name, got, c.want)
			}
		})
	}
}

func TestLatestNamesRecentFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newArchiver(t, inMemory(), "a")
		a.backUp("monday")
		for _, ms := range []int64{5000, 9000} {
			a.report.Flushes = append(a.report.Flushes, archive.Flush{Period: archive.Period{From: a.now().Add(ms), To: a.now().Add(ms + 50)}, Databases: object.DBSetOf(0)})
		}
		for _, want := range []string{"To undo that flush, give --at 2000-01-01T00:00:09.000Z]", "[]"} {
			time.Sleep(13 * time.Hour)
			a.vouch()
			if got := pointText(t, a.repo, Query{}); !strings.HasSuffix(got, want) {
				t.Errorf("%s; want %s", got, want)
			}
		}
	})
}

func pointText(t *testing.T, r *Repository, q Query) string {
	_, p, err := r.FindAt(t.Context(), q)
	if err != nil {
		return err.Error()
	}
	return p.Time().Format("04:05.000 [") + strings.Join(p.Warnings, "; ") + "]"
}
