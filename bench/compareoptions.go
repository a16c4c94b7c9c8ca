package bench

import (
	"cmp"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/rondokv/rondo/bench/load"
)

// Driver is the client that loads the servers under comparison.
type Driver string

// Drivers.
const (
	Raw            Driver = "raw"             // our own epoll client: every figure, least client cost
	GoRedis        Driver = "go-redis"        // an application's client, of clusters only: splits pipelines by nodes, and costs more than the servers
	RedisBenchmark Driver = "redis-benchmark" // the tool of Redis 7, as a check from outside: no p99.9, no errors
)

// Cell is one measurement: a command at a pipeline depth.
type Cell struct {
	Command  Command `json:"command"`
	Pipeline int     `json:"pipeline"`
}

// String returns the cell's name, as Options.Only takes it: "set/16".
func (c Cell) String() string { return fmt.Sprintf("%s/%d", c.Command, c.Pipeline) }

// DefaultCells are commands on strings, hashes and sets at pipeline 1 and 16, and
// PING before them: the cost of connections and protocol alone.
func DefaultCells() []Cell {
	return slices.Concat(cellsOf(Ping), cellsOf(stringCommands()...), cellsOf(HSet, HGet, HGetAll, SAdd, SIsMember, SPop))
}

func cellsOf(commands ...Command) (cells []Cell) {
	for _, c := range commands {
		cells = append(cells, Cell{c, 1}, Cell{c, 16})
	}
	return cells
}

// CompareOptions describe a comparison. Start from DefaultCompareOptions. Only takes names ("set/16") and commands ("set").
type CompareOptions struct {
	Options
	Servers []Server // at least one; the first is what the others are put in ratio to
	Against string   // name of a server that those after it are put in ratio to as well; empty = none
	Cells   []Cell

	Requests   int64 // a turn at pipeline 1, four times as many at others; 0 = Duration decides, which it does not otherwise
	ServerCore int   // -1 = not pinned
	ClientCore int
}

// DefaultCompareOptions returns the standard comparison, without servers: 8
// rounds with turns of 1 s, 50 connections, 100-byte values, 1 M keys, servers
// on core 0 and client on core 1 where there are two.
func DefaultCompareOptions() CompareOptions {
	o := CompareOptions{
		Options: Options{Rounds: 8, Clients: 50, Keys: 1_000_000, ValueSize: 100, Driver: Raw, Duration: time.Second, WarmUp: 500 * time.Millisecond},
		Cells:   DefaultCells(),
	}
	o.ServerCore, o.ClientCore = twoCores()
	return o
}

// twoCores returns one processor core for the server and one for the client; -1, which is any, where there is but one.
func twoCores() (server, client int) {
	if runtime.NumCPU() < 2 {
		return -1, -1
	}
	return 0, 1
}

func (o CompareOptions) withDefaults() CompareOptions {
	d := DefaultCompareOptions()
	o.Options = o.or(d.Options)
	if len(o.Only) > 0 && slices.Equal(o.Cells, d.Cells) {
		o.Cells = allCells()
	}
	if o.Driver == RedisBenchmark { // it has one hash and one set, and checks no replies
		o.Cells = slices.DeleteFunc(slices.Clone(o.Cells), func(c Cell) bool { return !slices.Contains([]Command{Ping, Set, Get}, c.Command) })
	}
	if len(o.Only) > 0 {
		o.Cells = slices.DeleteFunc(slices.Clone(o.Cells), func(c Cell) bool {
			return !slices.Contains(o.Only, c.String()) && !slices.Contains(o.Only, string(c.Command))
		})
	}
	return o
}

// Validate reports the first option that makes no sense.
func (o CompareOptions) Validate() error {
	o = o.withDefaults()
	names := map[string]bool{}
	for _, s := range o.Servers {
		if s.Name == "" || names[s.Name] {
			return load.Expect(false, "server name", fmt.Sprintf("%q", s.Name), "names that differ and are not empty")
		}
		names[s.Name] = true
	}
	for _, c := range o.Cells {
		if c.Pipeline < 1 || c.Pipeline > load.MaxPipeline || !slices.Contains(allCells(), Cell{c.Command, 1}) {
			return load.Expect(false, "cell", c, "a command that is measured, at a pipeline of 1 to 100000")
		}
	}
	if o.Against != "" && !names[o.Against] {
		return load.Expect(false, "against", fmt.Sprintf("%q", o.Against), "the name of one of the servers")
	}
	return cmp.Or(
		load.Expect(len(o.Servers) > 0, "servers", len(o.Servers), "one or more"),
		load.Expect(len(o.Cells) > 0, "only", strings.Join(o.Only, ","), "cells such as set/16, or commands"),
		load.Expect(o.Rounds > 0, "rounds", o.Rounds, "1 or more"),
		load.Expect(o.Clients > 0 && o.Clients <= load.MaxClients, "clients", o.Clients, "1 to 20000"),
		load.Expect(o.Keys > 0 && o.Keys <= load.MaxKeys, "keys", o.Keys, "1 to 1e12"),
		load.Expect(o.ValueSize > 0 && o.ValueSize <= load.MaxValueSize, "value size", o.ValueSize, "1 byte to 512 MB"),
		load.Expect(o.Requests >= 0, "requests", o.Requests, "0 or more"),
		load.Expect(o.Duration >= 0 && o.WarmUp >= 0, "duration and warm-up", o.Duration, "0 or more"),
		load.Expect(o.Driver == Raw || o.Driver == RedisBenchmark, "driver", o.Driver, "raw or redis-benchmark"),
		load.Expect(o.Driver == Raw || o.Requests > 0, "requests", o.Requests, "more than 0 with redis-benchmark, which runs by number"),
		load.Expect(o.Driver == Raw || o.Profile == "", "profile", o.Profile, "none with redis-benchmark"),
	)
}
