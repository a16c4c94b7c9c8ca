package cluster_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/test/servertest"
)

// probes are the commands by which StackExchange.Redis finds out what kind of server it has.
const probes = "CONFIG GET databases; SENTINEL MASTERS; INFO replication; INFO server; CLUSTER NODES"

func TestClientThatProbesFindsOneServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const refusal = "cluster support disabled"
		alone, w := servertest.NewServer(t), servertest.NewCluster(t, 3, 3)
		if got := alone.DialCluster().Pipelined(probes); !strings.Contains(got, refusal) {
			t.Errorf("a standalone node answers %s", got)
		}
		if got := alone.DialCluster().Pipelined("CLUSTER NODES") + w.Servers[0].DialCluster().Pipelined(probes); strings.Contains(got, refusal) {
			t.Errorf("a cluster client or a cluster gets %s", got)
		}
	})
}

func TestCopyToolFindsAllDatabases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const enabled = "cluster_enabled:1"
		alone, w := servertest.NewServer(t), servertest.NewCluster(t, 6, 2)
		want := func(want bool, commands string) {
			t.Helper()
			if got := alone.DialCluster().Pipelined(commands); strings.Contains(got, enabled) != want {
				t.Errorf("%s has %s: %v", commands, enabled, !want)
			}
		}
		want(true, "INFO cluster")
		for db := range 12 {
			for _, c := range []*servertest.Client{alone.DialForward(), w.Dial(0)} {
				c.WantPipelined("OK; OK", fmt.Sprintf("SELECT %[1]d; AT ALL SET settings:%[1]d v", db))
			}
		}
		want(false, "INFO cluster")
		want(true, "CLUSTER SLOTS; INFO cluster")
		want(true, "INFO")
		if got := w.Dial(0).Pipelined("INFO keyspace"); strings.Count(got, ":keys=1,") != 12 {
			t.Errorf("the forwarding port lists %s", got)
		}
	})
}
