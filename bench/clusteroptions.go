package bench

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rondokv/rondo/bench/load"
)

// ClusterCell is one measurement of a cluster: a command at a pipeline depth, at a level.
type ClusterCell struct {
	Level string `json:"level"` // as CONSISTENCY takes it
	Cell
}

// String returns the cell's name, as ClusterOptions.Only takes it: "quorum/set/16".
func (c ClusterCell) String() string {
	return strings.ToLower(c.Level) + "/" + c.Cell.String()
}

// wanted reports whether a filter such as "set", "set/16" or "quorum/set" names the cell. IncrHot and Transfer have to be named themselves.
func (c ClusterCell) wanted(filter string) bool {
	if c.Command.onRequest() && !strings.Contains(strings.ToLower(filter), string(c.Command)) {
		return false
	}
	has := []string{strings.ToLower(c.Level), string(c.Command), strconv.Itoa(c.Pipeline)}
	for part := range strings.SplitSeq(strings.ToLower(filter), "/") {
		if !slices.Contains(has, part) {
			return false
		}
	}
	return true
}

// ClusterOptions describe a measurement of whole clusters. Start from DefaultClusterOptions. Only takes parts of names, such as
// "one/get". Driver is Raw or GoRedis.
type ClusterOptions struct {
	Options
	Rondo     string   // path of the rondo to measure
	Against   string   // path of another one, which it is put in ratio to; empty = none
	RondoArgs []string // further arguments of every rondo server
	Redis     string   // path of the redis-server to run beside it, a primary with replicas; empty = none
	Nodes     int      // of each system; a Rondo cluster keeps three copies of each key, or as many as it has nodes

	Levels    []string
	Pipelines []int

	RedisBenchmark string // path of the tool that is run once as well; empty = not
}

// DefaultClusterOptions returns the standard measurement, without programs: 5 rounds of turns of 2 s, 3 nodes, 50
// connections, 100-byte values, half a million keys, ONE and QUORUM, SET and GET at pipelines of 1 and 16.
func DefaultClusterOptions() ClusterOptions {
	return ClusterOptions{
		Nodes:     3,
		Levels:    []string{"ONE", "QUORUM"},
		Pipelines: []int{1, 16},
		Options:   Options{Rounds: 5, Clients: 50, Keys: 500_000, ValueSize: 100, Driver: Raw, Duration: 2 * time.Second, WarmUp: 300 * time.Millisecond},
	}
}

func (o ClusterOptions) withDefaults() ClusterOptions {
	d := DefaultClusterOptions()
	o.Nodes = cmp.Or(o.Nodes, d.Nodes)
	o.Options = o.or(d.Options)
	if len(o.Levels) == 0 {
		o.Levels = d.Levels
	}
	if len(o.Pipelines) == 0 {
		o.Pipelines = d.Pipelines
	}
	return o
}

// cells are what is measured.
func (o ClusterOptions) cells() []ClusterCell {
	var cells []ClusterCell
	for _, level := range o.Levels {
		for _, command := range []Command{Set, Get, IncrHot, Transfer} {
			for _, p := range o.Pipelines {
				c := ClusterCell{Level: level, Cell: Cell{command, p}}
				if len(o.Only) == 0 && !command.onRequest() || slices.ContainsFunc(o.Only, c.wanted) {
					cells = append(cells, c)
				}
			}
		}
	}
	return cells
}

// lastLevel is the last level at which a command is measured.
func (o ClusterOptions) lastLevel(c Cell) string {
	level := ""
	for _, cell := range o.cells() {
		if cell.Cell == c {
			level = cell.Level
		}
	}
	return level
}

// Validate reports the first option that makes no sense.
func (o ClusterOptions) Validate() error {
	o = o.withDefaults()
	for _, p := range o.Pipelines {
		if p < 1 || p > load.MaxPipeline {
			return load.Expect(false, "pipeline", p, "1 to 100000")
		}
	}
	for _, l := range o.Levels {
		if strings.Trim(strings.ToUpper(l), "ABCDEFGHIJKLMNOPQRSTUVWXYZ_/0123456789") != "" || l == "" {
			return load.Expect(false, "level", fmt.Sprintf("%q", l), "a level such as ONE or QUORUM")
		}
	}
	rawOnly := slices.ContainsFunc(o.cells(), func(c ClusterCell) bool { return c.Command.onRequest() })
	return cmp.Or(
		load.Expect(o.Rondo != "", "rondo", `""`, "the path of a rondo"),
		load.Expect(len(o.cells()) > 0, "only", strings.Join(o.Only, ","), "cells such as quorum/set/16, or parts of their names"),
		load.Expect(o.Nodes >= 1 && o.Nodes <= 64, "nodes", o.Nodes, "1 to 64"),
		load.Expect(o.Rounds > 0, "rounds", o.Rounds, "1 or more"),
		load.Expect(o.Clients >= o.Nodes && o.Clients <= load.MaxClients, "clients", o.Clients, "one a node at least, 20000 at most"),
		load.Expect(o.Keys >= 1000 && o.Keys <= maxClusterKeys, "keys", o.Keys, "1000 to 1e8"),
		load.Expect(o.ValueSize > 0 && o.ValueSize <= load.MaxValueSize, "value size", o.ValueSize, "1 byte to 512 MB"),
		load.Expect(o.Driver == Raw || o.Driver == GoRedis, "driver", o.Driver, "raw or go-redis"),
		load.Expect(o.Driver == Raw || !rawOnly, "driver", o.Driver, "raw for "+string(IncrHot)+" and "+string(Transfer)),
		load.Expect(o.Duration > 0 && o.WarmUp >= 0, "duration and warm-up", o.Duration, "more than 0"),
	)
}

// maxClusterKeys bounds the lists of which key is whose.
const maxClusterKeys = 100_000_000
