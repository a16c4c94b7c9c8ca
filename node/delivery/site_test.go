package delivery

import (
	"errors"
	"testing"

	"github.com/rondokv/rondo/cluster/outbox"
)

func TestCopyIsRefusedWithoutAContinuousBackup(t *testing.T) {
	store := newUploader(t, t.TempDir()).node.Store
	for _, step := range []struct {
		location string
		site     Site
		want     error
	}{
		{"/backups", Site{"db1:6379", []string{"old"}}, nil},
		{"/backups", Site{"stage1:6379", []string{"new"}}, errCopy},
		{"", Site{"stage1:6379", []string{"new"}}, nil},
		{"/backups", Site{"stage1:6379", []string{"new"}}, errCopy},
		{"/staging", Site{"stage1:6379", []string{"new"}}, nil},
	} {
		if _, err := NewArchive(store, outbox.New(1, 0), ArchiveOptions{Location: step.location, Site: step.site}); !errors.Is(err, step.want) {
			t.Errorf("%+v: %v", step, err)
		}
	}
}

func TestOnlyANewAddressWithANewKeyIsACopy(t *testing.T) {
	original := Site{"db1:6379", []string{"old"}}
	for name, c := range map[string]struct {
		now, before Site
		copies      bool
	}{
		"a staging copy":       {Site{"stage1:6379", []string{"new"}}, original, true},
		"a copy without a key": {Site{"127.0.0.1:6379", nil}, original, true},
		"a move":               {Site{"db9:6379", []string{"old"}}, original, false},
		"a move in a rotation": {Site{"db9:6379", []string{"new", "old"}}, original, false},
		"a move without keys":  {Site{Addr: "db9:6379"}, Site{Addr: "db1:6379"}, false},
		"a node that grows":    {original, Site{Addr: "127.0.0.1:6379"}, false},
		"a new key":            {Site{"db1:6379", []string{"new"}}, original, false},
		"an upgrade":           {original, Site{}, false},
	} {
		if got := c.now.copies(c.before); got != c.copies {
			t.Errorf("%s: copies = %t", name, got)
		}
	}
}
