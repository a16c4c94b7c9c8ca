package rival

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// hookedStore calls before ahead of each write.
type hookedStore struct {
	Store
	before func(ctx context.Context, key string) error
}

func (h hookedStore) Set(ctx context.Context, key string, value []byte) error {
	err := h.before(ctx, key)
	if err != nil {
		return err
	}
	return h.Store.Set(ctx, key, value)
}

func TestFreezeStopsTheLeaderAndSeparatesTheClients(t *testing.T) {
	const timeout = 500 * time.Millisecond
	m := measureFaulty(t, func(_ string, value []byte) []byte { return value })
	store, leader := m.store, m.cluster.servers[1]
	// await consumes the kernel's report that the leader has stopped or continued.
	await := func(event int) {
		for end := time.Now().Add(10 * time.Second); time.Now().Before(end); time.Sleep(time.Millisecond) {
			var info unix.Siginfo
			err := unix.Waitid(unix.P_PID, leader.PID(), &info, event|unix.WNOHANG, nil)
			if err == nil && info.Signo != 0 {
				return
			}
		}
		t.Errorf("the leader has not reported the event %#x", event)
	}
	var stalled atomic.Bool
	m.store = hookedStore{store, func(ctx context.Context, key string) error {
		if key == "user149" && !stalled.Swap(true) { // the last write of the usual driver
			await(unix.WSTOPPED)
			<-ctx.Done()
		}
		return ctx.Err()
	}}
	s := System{KillTimeout: timeout, Avoid: func(_ *Cluster, host string) (Writer, error) {
		if host != leader.host {
			t.Errorf("the second driver avoids %s, but the leader is %s", host, leader.host)
		}
		return store, nil
	}}
	got, err := m.failover(t.Context(), s, freeze(), 1000)
	if err != nil || got.Lost != 0 || got.Pause < timeout || got.HealthyPause <= 0 || got.HealthyPause >= got.Pause {
		t.Errorf("got %+v and error %v, want a timeout only in the pause of the usual driver", got, err)
	}
	await(unix.WCONTINUED)
}
