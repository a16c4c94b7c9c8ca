package embedded_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/internal/proc"
	"github.com/rondokv/rondo/internal/stdx"
	"github.com/rondokv/rondo/node/inprocess"
)

// heldLog holds a starting node at its warning about recover-access, which comes after its links and before its server.
type heldLog struct{ held, released chan struct{} }

func (l heldLog) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte("recover-access is set")) {
		close(l.held)
		<-l.released
	}
	return len(line), nil
}

// twoPorts reserves the client ports of two nodes.
func twoPorts(t *testing.T) (ports [2]int) {
	for i := range ports {
		block, err := proc.ReservePorts()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(block.Release)
		ports[i] = block.First
	}
	return ports
}

// A starting node cannot publish, so it must leave the writes of its partitions to the next replica.
func TestStartingNodeRunsNoForwardedWrite(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	ports := twoPorts(t)
	start := func(port int, log *slog.Logger) (*inprocess.Node, error) {
		at := func(port, distance int) string { return "127.0.0.1:" + strconv.Itoa(port+distance) }
		return inprocess.Start(ctx, inprocess.Options{Dir: t.TempDir(), Logger: log, Defaults: map[string]string{
			"listen": at(port, 0), "forward": at(port, 1000), "peer": at(port, 10000), "gossip": at(port, 11000), "admin": "off",
			"founders": at(ports[0], 11000) + "," + at(ports[1], 11000), "replicas": "2", "partition.slots": "1024",
			"recover-access": "true", "operation-timeout": "1m", "disk.reserve": "64mb",
		}})
	}
	log := heldLog{make(chan struct{}), make(chan struct{})}
	var second sync.WaitGroup
	second.Go(func() {
		n, err := start(ports[1], slog.New(slog.NewTextHandler(log, nil)))
		if err == nil {
			err = n.Kill()
		}
		if err != nil {
			t.Error("the second node:", err)
		}
	})
	defer second.Wait()
	defer close(log.released)
	first, err := start(ports[0], nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = first.Kill() }) // its data is not needed
	select {
	case <-log.held:
	case <-ctx.Done():
		t.Fatal("the second node was not held")
	}
	client := redis.NewClient(&redis.Options{Addr: first.Addr, MaxRetries: -1, ReadTimeout: time.Minute})
	defer func() { _ = client.Close() }()
	for err := client.Do(ctx, "AT", "ALL", "SET", "k", "v").Err(); err != nil; err = client.Do(ctx, "AT", "ALL", "SET", "k", "v").Err() {
		if stdx.Sleep(ctx, 10*time.Millisecond) != nil {
			t.Fatal("the first node does not use the second:", err)
		}
	}
	for i := range 32 { // the second node is the primary of half of the partitions
		key := fmt.Sprint("key", i)
		runs, err := client.Eval(ctx, "redis.call('PUBLISH', 'news', 'x') return redis.call('INCR', KEYS[1])", []string{key}).Int()
		if runs != 1 || err != nil {
			t.Fatalf("%s: %d, %v", key, runs, err)
		}
	}
}
