package whole_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"testing"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/backup/merge"
	"github.com/rondokv/rondo/backup/repository"
	"github.com/rondokv/rondo/migrate/extract"
	"github.com/rondokv/rondo/resp/rdb"
	"github.com/rondokv/rondo/test/whole"
)

// restorableWithin is how long a write may take to become restorable.
const restorableWithin = 30 * time.Second

// TestRangeGrowsWhileARackIsDown deletes a key by mistake during the outage. The continuous backup must bring it back before the rack returns.
func TestRangeGrowsWhileARackIsDown(t *testing.T) {
	skipIfShort(t)
	scratch := t.TempDir()
	whole.Run(t, whole.Options{Nodes: 6, Racks: 3, Backups: true}, func(c *whole.Cluster) {
		rack, client := c.With("rack", "r2"), c.NewClient("client", c.Node(0))
		load := c.StartLoad(c.Except(rack...), whole.Plain{Clients: 2, Keys: 20, Rate: 5}.Add)
		client.Must("CONFIG", "SET", "backup.continuous", "yes")
		c.Await("the automatic backup", 5*time.Minute, func() error { return restorable(c, time.Time{}) })

		moments := []time.Time{time.Now()}
		for _, m := range rack {
			m.CutPower()
		}
		time.Sleep(3 * time.Second)
		client.Must("SET", "order", "paid in full")
		time.Sleep(500 * time.Millisecond)
		beforeDelete := time.Now()
		time.Sleep(500 * time.Millisecond)
		client.Must("DEL", "order")
		for range 4 {
			time.Sleep(500 * time.Millisecond)
			now := time.Now()
			moments = append(moments, now)
			time.Sleep(restorableWithin)
			c.Check(restorable(c, now))
			r, err := c.Node(0).Status()
			if age := adminapi.RestorableAge(r.Members); err != nil || age == 0 || age > restorableWithin {
				c.Failf("in the status, the newest restorable time is %s old (%v)", age, err)
			}
		}
		for at, want := range map[time.Time]bool{moments[0]: false, beforeDelete: true, moments[1]: false} {
			file, err := exportAt(c, at, scratch)
			if got := bytes.Contains(file, []byte("paid in full")); err != nil || got != want {
				c.Failf("the restore to %s has the key: %t, want %t (%v)", at, got, want, err)
			}
		}

		for _, m := range rack {
			moments = append(moments, time.Now())
			m.Start()
		}
		c.AwaitHealthy()
		moments = append(moments, time.Now())
		time.Sleep(restorableWithin)
		for _, at := range moments {
			c.Check(restorable(c, at))
		}
		load.Finish()
	})
}

// restorable returns an error unless the repository can restore a time. The zero time stands for any time.
func restorable(c *whole.Cluster, at time.Time) error {
	ctx := context.Background()
	repo, err := repository.Open(ctx, c.Repository(), repository.Options{})
	if err == nil {
		_, _, err = repo.FindAt(ctx, repository.Query{At: at})
	}
	return err
}

// exportAt returns the keys of a time as an RDB file, as rondo backup restore-keys reads them.
func exportAt(c *whole.Cluster, at time.Time, scratch string) ([]byte, error) {
	ctx := context.Background()
	repo, err := repository.Open(ctx, c.Repository(), repository.Options{})
	if err != nil {
		return nil, err
	}
	base, point, err := repo.FindAt(ctx, repository.Query{At: at})
	if err != nil {
		return nil, err
	}
	replay, replayErr := merge.RemoteReplay(ctx, repo, base, point)
	members, membersErr := merge.Remote(ctx, repo, base)
	if err := cmp.Or(replayErr, membersErr); err != nil {
		return nil, err
	}
	b, err := extract.Open(ctx, extract.Options{
		Members: members, Replay: replay, TempDir: scratch, Warn: func(text string) { c.Eventf("the restore warns: %s", text) },
	})
	if err != nil {
		return nil, err
	}
	var file bytes.Buffer
	_, err = b.WriteRDB(ctx, &file, rdb.Format{Target: rdb.TargetRondo})
	return file.Bytes(), errors.Join(err, b.Close())
}
