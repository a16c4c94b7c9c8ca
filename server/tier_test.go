package server

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// outageStore has an outage that begins after a number of reads.
type outageStore struct {
	*failingStore
	left atomic.Int64
}

func (s *outageStore) read(key []byte) error {
	if key[0] == object.SpaceData && len(key) >= object.ScanKeyLen && s.left.Add(-1) < 0 {
		return object.ErrUnreachable
	}
	return nil
}

func (s *outageStore) Get(dst, key []byte) ([]byte, error) {
	if err := s.read(key); err != nil {
		return nil, err
	}
	return s.Locked.Get(dst, key)
}

func (s *outageStore) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	if err := s.read(lo); err != nil {
		return err
	}
	return s.Locked.Scan(lo, hi, fn)
}

func (s *outageStore) ScanBack(lo, hi []byte, fn func(key, row []byte) bool) error {
	if err := s.read(lo); err != nil {
		return err
	}
	return s.Locked.ScanBack(lo, hi, fn)
}

func (s *outageStore) SnapshotSlot(slot object.Slot) object.Snapshot {
	return outageSnapshot{s.Locked.SnapshotSlot(slot), s}
}

type outageSnapshot struct {
	object.Snapshot
	store *outageStore
}

func (v outageSnapshot) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	if err := v.store.read(lo); err != nil {
		return err
	}
	return v.Snapshot.Scan(lo, hi, fn)
}

// TestOutageAtEachRead lets an outage begin at each read of a command. The command must name the tier and change nothing, or work as on a twin.
func TestOutageAtEachRead(t *testing.T) {
	store := new(outageStore)
	store.left.Store(1 << 60)
	r, other := newRigOver(t, func(s *failingStore) cluster.Store { store.failingStore = s; return store }), newRig(t)
	c, twin := r.dialForward(), other.dialForward()
	run := func(c *client, commands string) (reply string) {
		for command := range strings.SplitSeq(commands, "|") {
			reply = string(c.do(strings.Fields(command)...).AppendTo(nil, 2))
		}
		return reply
	}
	var pairs strings.Builder
	for i := range 600 {
		fmt.Fprintf(&pairs, " %d e%d", i, i)
	}
	for _, each := range []*client{c, twin} {
		run(each, fmt.Sprintf("SET n 1|HSET h%[1]s|ZADD z%[1]s|RPUSH l%[1]s|SADD s%[1]s|XADD x 1%[1]s|XGROUP CREATE x g 0|SETRANGE p 2000000 v", &pairs))
	}
	for _, commands := range []string{
		"GET n", "INCR n", "SETNX n 0", "MGET n absent", "EXISTS n h", "MSETNX a 1 n 1", "TTL n", "APPEND p w", "GETRANGE p -2 -1", "KEYS n",
		"HKEYS h", "HSET h 5 v", "HDEL h 6 7", "ZINCRBY z 900 e3", "ZRANK z e300", "ZPOPMAX z", "LPOP l", "LINDEX l 700", "LMOVE l m RIGHT LEFT",
		"SMOVE s t e9", "SINTERCARD 2 s t", "XREADGROUP GROUP g c STREAMS x >", "XACK x g 1", "SORT m BY nosort GET n*", "COPY z y", "RENAME s u",
		"MULTI|INCR n|HSETNX h 9 v|ZREM y e7|EXEC",
		"EVAL return{redis.pcall('INCR','n'),redis.pcall('HGET','h','99'),redis.pcall('ZPOPMIN','y')} 0",
		"EVAL return(redis.pcall('KEYS','n')) 0", "HLEN h", "DEL h", "ZRANGE z 0 -1", "GET n",
	} {
		refusal, want := "-"+string(resp.ErrTierUnreachable)+"\r\n", run(twin, commands)
		got, reads := refusal, int64(0)
		for ; got == refusal && reads < 100; reads++ {
			store.left.Store(reads)
			got = run(c, commands)
		}
		if got != want || reads == 1 {
			t.Errorf("%s, with an outage at read %d: %.200q, want %.200q", commands, reads, got, want)
		}
	}
}
