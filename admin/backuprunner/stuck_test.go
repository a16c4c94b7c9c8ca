package backuprunner

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
)

func TestMemberCancelsOnlyAStuckBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := new(Runner)
		ctx, cancel := context.WithCancelCause(t.Context())
		defer cancel(nil)
		go b.cancelIfStuck(ctx, cancel)
		for range 10 {
			b.update(func(l *adminapi.NodeBackup) { l.Done++ })
			if time.Sleep(4 * time.Minute); ctx.Err() != nil {
				t.Fatal("a slow backup is cancelled")
			}
		}
		if time.Sleep(2 * time.Minute); !errors.Is(context.Cause(ctx), errStuck) {
			t.Errorf("after 6 minutes without progress: %v", context.Cause(ctx))
		}
	})
}

func TestLeaderGivesUpOnAHangingMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Hour)
		defer cancel()
		began := time.Now()
		poll := func() (adminapi.BackupStatus, error) { // the second member works for an hour
			return adminapi.BackupStatus{Nodes: []adminapi.NodeBackup{
				{Node: "a", Stage: adminapi.BackupDone},
				{Node: "b", Stage: adminapi.BackupUploading, Done: int64(min(time.Since(began), time.Hour).Minutes())},
			}}, nil
		}
		p, _ := poll()
		err := followUpload(ctx, p, poll)
		if waited := time.Since(began); !errors.Is(err, errStuck) || !strings.HasPrefix(err.Error(), "node b") || waited.Round(time.Minute) != 66*time.Minute {
			t.Errorf("after %v: %v", waited, err)
		}
	})
}
