package harness

import (
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/internal/proc"
	"github.com/rondokv/rondo/test/testenv"
)

// Redis is a redis-server of this test, which keeps nothing on disk, or a Kvrocks.
type Redis struct {
	Addr string
	Log  string

	t       testing.TB
	argv    []string
	running *proc.Process
}

// StartRedis starts a redis-server with more arguments of its command line,
// and needs one to be installed; see Tool.
func StartRedis(t testing.TB, args ...string) *Redis {
	t.Helper()
	return startRedis(t, Tool(t, "redis-server"), func(int) []string { return args }, answersPing)
}

// StartRedisProgram is StartRedis for the program at a path: another version of Redis, or Valkey.
func StartRedisProgram(t testing.TB, program string, args ...string) *Redis {
	t.Helper()
	return startRedis(t, program, func(int) []string { return args }, answersPing)
}

// StartRedisCluster starts a redis-server that is a cluster of one: it owns
// every slot and announces itself on loopback.
func StartRedisCluster(t testing.TB, args ...string) *Redis {
	t.Helper()
	assigned := false
	return startRedis(t, Tool(t, "redis-server"), func(port int) []string {
		return append([]string{"--cluster-enabled", "yes", "--cluster-config-file", "nodes.conf",
			"--cluster-announce-ip", "127.0.0.1", "--cluster-announce-port", strconv.Itoa(port)}, args...)
	}, func(addr string) bool {
		if !assigned {
			assigned = strings.HasPrefix(ask(addr, "CLUSTER", "ADDSLOTSRANGE", "0", "16383"), "+OK")
		}
		return assigned && strings.Contains(ask(addr, "CLUSTER", "INFO"), "cluster_state:ok")
	})
}

func startRedis(t testing.TB, program string, argsFor func(port int) []string, ready func(addr string) bool) *Redis {
	t.Helper()
	return startServer(t, program, func(port int) []string {
		return append([]string{"--save", "", "--appendonly", "no"}, argsFor(port)...)
	}, ready)
}

// startServer starts a program that takes --port, --bind and --dir as redis-server does.
func startServer(t testing.TB, program string, argsFor func(port int) []string, ready func(addr string) bool) *Redis {
	t.Helper()
	place := newPlace(t, "redis")
	port := ReservePort(t)
	r := &Redis{t: t, Addr: loopback(port), Log: place.log}
	r.argv = append([]string{program, "--port", strconv.Itoa(port), "--bind", "127.0.0.1", "--dir", place.dir}, argsFor(port)...)
	t.Cleanup(func() {
		if r.running != nil {
			r.running.Kill()
		}
	})
	var err error
	r.running, err = startProcess(r.Log, nil, r.argv...)
	Must(t, err)
	if err := await(r.running, "answer to PING", func() bool { return ready(r.Addr) }); err != nil {
		t.Fatalf("%s: %v\n%s", program, err, logTail(r.Log))
	}
	return r
}

// Kill ends the server at once (SIGKILL).
func (r *Redis) Kill() { r.running.Kill() }

// Stop asks the server to end (SIGTERM), and waits for it.
func (r *Redis) Stop() {
	r.t.Helper()
	Must(r.t, r.running.Stop(stopWithin))
}

// Start runs the server again after Stop or Kill, with the same directory and port.
func (r *Redis) Start() {
	r.t.Helper()
	p, err := startProcess(r.Log, nil, r.argv...)
	Must(r.t, err)
	r.running = p
	Must(r.t, await(p, "answer to PING", func() bool { return answersPing(r.Addr) }))
}

// PID is the process id of the server.
func (r *Redis) PID() int { return r.running.PID() }

// Running says whether the server has not ended.
func (r *Redis) Running() bool { return !r.running.Exited() }

// StartKvrocks starts the Apache Kvrocks that the variable KVROCKS names.
func StartKvrocks(t testing.TB) *Redis {
	t.Helper()
	return startServer(t, testenv.Server(t, "KVROCKS"), func(int) []string { return []string{"--log-dir", "stdout"} }, answersPing)
}
