package conf

import (
	"testing"
	"time"
)

func TestBackupTimes(t *testing.T) {
	row, _ := Lookup("backup.schedule")
	for text, want := range map[string][2]time.Duration{"off": {}, "6h": {6 * time.Hour}, "7d": {7 * day}, "3:30": {day, 210 * time.Minute}, "00:00": {day}} {
		c := Default()
		err := row.Set(&c, text)
		if every, offset := c.BackupTimes(); err != nil || [2]time.Duration{every, offset} != want {
			t.Errorf("%q: every %v, offset %v, %v", text, every, offset, err)
		}
	}
	for _, text := range []string{"0", "1s", "-1h", "24:00", "0 3 * * *", "daily"} {
		if row.Set(new(Default()), text) == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
