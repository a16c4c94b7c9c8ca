package schedule

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

func hour(h int) time.Time { return time.Date(2027, 1, 1, h, 0, 0, 0, time.UTC) }

// viewAt reads backups such as "a10 b20p": a ring, an hour, and p (partial), d (damaged), u (unfinished), r (running) or s (settled).
// The cluster is b, and has replaced the other rings.
func viewAt(now int, backups string) View {
	v := View{Now: hour(now), Ring: "b"}
	for word := range strings.FieldsSeq(backups) {
		h, _ := strconv.Atoi(strings.TrimRight(word[1:], "pdurs"))
		is := func(marks string) bool { return strings.ContainsAny(word[1:], marks) }
		v.Backups = append(v.Backups, Backup{
			Ref: word, Ring: word[:1], Began: hour(h), Taken: hour(h), Finished: !is("ur"), Running: is("r"), Partial: is("p"), Damaged: is("d"),
			Settled: is("s"),
		})
	}
	return v
}

func TestDue(t *testing.T) {
	on, daily := Settings{Continuous: true}, Settings{Every: 24 * time.Hour, Offset: 3 * time.Hour}
	for _, c := range []struct {
		settings       Settings
		now            int
		backups        string
		stalled, allUp bool
		want           Reason
	}{
		{Settings{}, 9, "", true, true, NotDue},
		{Settings{Keep: time.Hour}, 9, "b1", true, true, NotDue},
		{on, 9, "", false, true, First},
		{on, 9, "a1 b2u b3d", false, true, First},
		{on, 999, "b1", false, true, NotDue},
		{on, 9, "b1", true, false, Stalled},
		{on, 9, "b1 b2p", false, false, NotDue},
		{on, 9, "b1 b2p", false, true, Partial},
		{Settings{Continuous: true, Keep: 10 * time.Hour}, 6, "b1", false, true, NotDue},
		{Settings{Continuous: true, Keep: 10 * time.Hour}, 7, "b1", false, true, Scheduled},
		{daily, 26, "b3", true, true, NotDue},
		{daily, 27, "b3", false, true, Scheduled},
		{daily, 27, "b26", false, true, Scheduled},
		{daily, 40, "b3 b27u", false, false, Scheduled},
		{daily, 40, "b3 b30", false, true, NotDue},
		{daily, 40, "b9000", false, true, Scheduled},
	} {
		v := viewAt(c.now, c.backups)
		v.Stalled, v.AllUp = c.stalled, c.allUp
		if got := c.settings.Due(v); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func TestExpired(t *testing.T) {
	keep := Settings{Keep: 35 * time.Hour}
	for _, c := range []struct {
		name, backups string
		want          string
		prune         bool
	}{
		{"the base of the oldest time stays", "b10 b20 b40", "b10 b20", true},
		{"the last old backup stays", "b10", "", false},
		{"a whole backup stays beside a partial base", "b10 b20 b30p b40p", "b10 b30p", true},
		{"a damaged backup is no base", "b10 b20 b40d", "b10", true},
		{"no whole backup", "b10p b20p", "", false},
		{"a replaced cluster has the oldest time", "a10 a20", "a10", true},
		{"a replaced cluster has aged out", "a10 a20 b40", "a10 a20", true},
		{"two restores", "a10 c20", "a10", true},
		{"a manual backup expires once", "b10s b20 b40", "b20", true},
		{"a wrong clock", "b9000 b20 b40", "b9000 b20", true},
		{"a leftover", "b50u", "", true},
		{"a running backup", "b50r", "", false},
	} {
		v := viewAt(100, c.backups+" b60 b70 b80 b90") // these four are in the window
		if refs, prune := keep.Expired(v); strings.Join(refs, " ") != c.want || prune != c.prune {
			t.Errorf("%s: %q, %t", c.name, refs, prune)
		}
		if refs, prune := (Settings{Continuous: true, Every: time.Hour}).Expired(v); refs != nil || prune {
			t.Errorf("%s, without Keep: %q, %t", c.name, refs, prune)
		}
	}
}

// TestClockJumpExpiresNoBackup lets the clock jump, and perhaps return. The true window must stay restorable, and the old backups must expire.
func TestClockJumpExpiresNoBackup(t *testing.T) {
	const keep, jumpAt = 48, 100
	const century = 100 * 365 * 24
	for _, every := range []time.Duration{0, 6 * time.Hour, 24 * time.Hour} {
		for _, jump := range []int{0, 3, 40, 9000, century, -40, -9000} {
			for _, returnAt := range []int{110, 200, 9999} {
				s, v := Settings{Continuous: true, Every: every, Keep: keep * time.Hour}, viewAt(0, "")
				oldest := 0 // the true hour of the first backup
				for h := range 500 {
					v.Now = hour(h)
					if h >= jumpAt && h < returnAt {
						v.Now = hour(h + jump)
					}
					if s.Due(v) != NotDue {
						v.Backups = append(v.Backups, Backup{Ref: strconv.Itoa(h), Ring: v.Ring, Began: v.Now, Taken: v.Now, Finished: true})
					}
					refs, _ := s.Expired(v)
					v.Backups = slices.DeleteFunc(v.Backups, func(b Backup) bool { return slices.Contains(refs, b.Ref) })
					oldest, _ = strconv.Atoi(v.Backups[0].Ref)
					if oldest > max(h-keep, 0) {
						t.Fatalf("every %v, a jump of %d h until hour %d: at hour %d, the oldest backup is of hour %d", every, jump, returnAt, h, oldest)
					}
				}
				if oldest < 500-2*keep-5 {
					t.Errorf("every %v, a jump of %d h until hour %d: the backup of hour %d has not expired", every, jump, returnAt, oldest)
				}
			}
		}
	}
}

func TestBackupsLevelOffAcrossRestores(t *testing.T) {
	s, v := Settings{Continuous: true, Every: 6 * time.Hour, Keep: 48 * time.Hour}, viewAt(0, "")
	for h := range 2000 {
		v.Now = hour(h)
		if h%170 == 0 || h%190 == 0 {
			v.Ring = strconv.Itoa(h)
		}
		if s.Due(v) != NotDue {
			v.Backups = append(v.Backups, Backup{Ref: strconv.Itoa(h), Ring: v.Ring, Began: v.Now, Taken: v.Now, Finished: true})
		}
		refs, _ := s.Expired(v)
		v.Backups = slices.DeleteFunc(v.Backups, func(b Backup) bool { return slices.Contains(refs, b.Ref) })
		if oldest := v.Backups[0].Taken; oldest.After(hour(max(h-48, 0))) || len(v.Backups) > 2*(48/6+2) {
			t.Fatalf("hour %d: %d backups since %v", h, len(v.Backups), oldest)
		}
	}
}

func TestRetry(t *testing.T) {
	var r Retry
	now := hour(0)
	for _, seconds := range []time.Duration{0, 10, 20, 40, 80, 160, 320, 640, 900, 900} {
		if got := r.Wait(now); got != seconds*time.Second {
			t.Fatalf("the pause is %v; want %d s", got, int(seconds))
		}
		now = now.Add(r.Wait(now))
		r.Tried(now)
	}
}
