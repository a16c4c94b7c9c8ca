package server

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rondokv/rondo/internal/machine"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
	"github.com/rondokv/rondo/server/executor"
	"github.com/rondokv/rondo/server/script"
	"github.com/rondokv/rondo/server/stats"
)

// handler runs one command that is not an operation on keys. The package comment has its contract.
type handler func(s *session, c *resp.Command, args [][]byte) resp.Value

// entry is what dispatch knows of a command or subcommand: its row and its facts.
type entry struct {
	cmd *resp.Command // for a container with the subcommands that COMMAND lists

	// For commands on keys.
	onKeys     [2]executor.Command // by mode
	split      command.Split
	hits       command.Hits
	use        command.Use
	heads      bool
	overwrites func(args int) bool // may be nil
	timeout    command.Timeout     // of a command that waits when there is nothing yet; nil for others

	readOnlyForm *entry // of EVAL, EVALSHA and FCALL; nil for others

	row // for all others, or only a driver; empty for a container without a row of its own

	write     bool // the command changes keys
	script    bool // it runs a script or a function
	joins     bool // it may run together with others of its key
	transient bool // see isTransient
	forecast  replyForecast
	bit       commandSet
	subs      []*entry // sorted by name
	stats     stats.Command
}

// dispatchTable finds entries by name, ignoring case and without allocating. New builds it, and it never changes.
type dispatchTable struct {
	slots [dispatchSlots]*entry
	// refused are the commands that are refused whatever their arguments.
	refused []*entry
	// all are all other commands and subcommands, sorted by full name.
	all []*entry
	// named has all entries by their full names.
	named map[string]*entry
	// listed are the commands that COMMAND lists, sorted by name.
	listed []*resp.Command
}

const dispatchSlots = 2048 // a power of two, at least four times the commands

// newDispatchTable joins the rows of commands on keys, one table for each port, with those of all others. If a row is wrong the
// error names its command.
func newDispatchTable(onKeys [2]command.Table, others []row) (*dispatchTable, error) {
	entries := make(map[string]*entry)
	for name, c := range onKeys[plainMode] {
		e := &entry{cmd: c.Facts, split: c.Split, hits: c.Hits, use: c.Use, heads: c.Heads, overwrites: c.Overwrites, timeout: c.Timeout}
		for m := range e.onKeys {
			e.onKeys[m] = executor.Command{Facts: c.Facts, Parse: onKeys[m][name].Parse, Split: c.Split}
		}
		entries[name] = e
	}
	for _, r := range others {
		e := &entry{cmd: resp.Lookup(r.name), row: r}
		switch known := entries[r.name]; {
		case r.driver != nil && (known == nil || known.split != command.SplitOwn || known.timeout == nil):
			return nil, fmt.Errorf("server: command %q has a driver, but its row in package command asks for none", r.name)
		case r.driver != nil && known.driver == nil:
			known.driver = r.driver
			known.onKeys[plainMode].Divide, known.onKeys[clusterMode].Divide = r.driver.split, r.driver.split
			continue
		case known != nil:
			return nil, fmt.Errorf("server: command %q has two rows", r.name)
		case e.cmd == nil:
			return nil, fmt.Errorf("server: package resp has no command %q", r.name)
		case r.run == nil && !r.at && r.refused == "":
			return nil, fmt.Errorf("server: the row of command %q says neither what runs it nor why it is refused", r.name)
		}
		entries[r.name] = e
	}
	t := &dispatchTable{named: entries}
	return t, t.fill(entries)
}

// fill fills the empty table with entries, given by full name. Subcommands are put under their containers.
func (t *dispatchTable) fill(entries map[string]*entry) error {
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		container, _, isSub := strings.Cut(name, "|")
		if !isSub {
			continue
		}
		if entries[container] == nil {
			entries[container] = &entry{cmd: resp.Lookup(container)}
		}
		entries[container].subs = append(entries[container].subs, entries[name])
	}
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		e := entries[name]
		e.script = e.onKeys[plainMode].Parse != nil && e.cmd.Is(resp.NoScript)
		e.write = e.cmd.Is(resp.Write) || e.script && !e.cmd.Is(resp.ReadOnly)
		e.onKeys[plainMode].Write, e.onKeys[clusterMode].Write = e.write, e.write
		if e.script {
			e.readOnlyForm = entries[name+"_ro"]
		}
		e.bit = 1 << (len(t.all) % 64)
		e.joins, e.transient = e.mayJoinOthers(), e.isTransient()
		isSub := strings.Contains(name, "|")
		if e.refused != "" && !isSub {
			t.refused = append(t.refused, e)
			continue
		}
		t.all = append(t.all, e)
		if isSub {
			continue
		}
		if len(e.subs) > 0 {
			if e.run == nil && e.cmd.ArityOK(1) {
				return fmt.Errorf("server: command %q may come without a subcommand, and nothing runs it", name)
			}
			e.cmd = e.listedPart()
		}
		t.listed = append(t.listed, e.cmd)
		t.add(e)
	}
	return nil
}

// listedPart returns the facts of a container, with only those subcommands that COMMAND lists.
func (e *entry) listedPart() *resp.Command {
	part := *e.cmd
	part.Subcommands = nil
	for _, sub := range e.subs {
		if sub.refused == "" {
			part.Subcommands = append(part.Subcommands, sub.cmd)
		}
	}
	return &part
}

func (t *dispatchTable) add(e *entry) {
	h := nameHash([]byte(e.cmd.Name))
	for t.slots[h%dispatchSlots] != nil {
		h++
	}
	t.slots[h%dispatchSlots] = e
}

// find returns the entry of a command, ignoring case; nil if the server does not know it.
func (t *dispatchTable) find(name []byte) *entry {
	for h := nameHash(name); ; h++ {
		e := t.slots[h%dispatchSlots]
		if e == nil || resp.EqualFold(name, e.cmd.Name) {
			return e
		}
	}
}

// entryOf returns the entry of a command or subcommand; nil if there is none.
func (t *dispatchTable) entryOf(args [][]byte) *entry {
	if len(args) == 0 {
		return nil
	}
	e := t.find(args[0])
	if e != nil && len(e.subs) > 0 && len(args) > 1 {
		return e.sub(args[1])
	}
	return e
}

// nameHash is FNV-1a over the name in lower case. It uses 32 bytes at most, so a long name costs no more.
func nameHash(name []byte) uint32 {
	h := uint32(2166136261)
	n := min(len(name), 32)
	for _, c := range name[:n] {
		h = (h ^ uint32(c|0x20)) * 16777619
	}
	return h ^ h>>15
}

// invocation returns a command on keys as the executor takes it.
func (e *entry) invocation(m mode, args [][]byte, db uint8) executor.Invocation {
	return executor.Invocation{Command: &e.onKeys[m], Args: args, DB: db}
}

// sub returns the entry of a subcommand; nil if there is none.
func (e *entry) sub(name []byte) *entry {
	for _, sub := range e.subs {
		if resp.EqualFold(name, sub.cmd.Name[len(e.cmd.Name)+1:]) {
			return sub
		}
	}
	return nil
}

// command returns the facts of a listed command or subcommand, given its full name ("client|kill") in any case.
func (t *dispatchTable) command(full []byte) *resp.Command {
	e := t.named[resp.Lower(full)]
	if e == nil || e.refused != "" {
		return nil
	}
	return e.cmd
}

// preparesConnection reports whether a command changes no data, but may decide how the connection's later commands run.
func (e *entry) preparesConnection() bool {
	switch e.cmd.Name {
	case "auth", "hello", "select", "reset", "quit", "client|reply", "consistency", "multi", "discard", "watch", "unwatch", "script|load":
		return true
	}
	return false
}

// isTransient reports whether all that a command keeps of its arguments is copied into rows.
func (e *entry) isTransient() bool {
	return e.cmd.Docs.Group == "string" ||
		slices.Contains([]string{"del", "unlink", "exists", "expire", "pexpire", "ttl", "pttl"}, e.cmd.Name)
}

const (
	// throttlePoll is how often a delayed delete checks the disk.
	throttlePoll = 20 * time.Millisecond
	// throttlePolls limits the delay of one command, because writes from other nodes can renew it.
	throttlePolls = int(machine.LongestDeleteDelay / throttlePoll)
)

// throttled reports whether a command must wait for disk space. A command that adds data does not wait, because it is refused.
func (e *entry) throttled(o *Options) bool {
	return e.write && !e.cmd.Is(resp.DenyOOM) && o.DelaysDeletes != nil && o.DelaysDeletes()
}

// Commands returns every command and subcommand that a server knows, by its full name in lower case ("client|kill"). The value is
// the reason why the command is refused, and is empty if the command is served. Any other name gets Redis's error for unknown ones.
func Commands() map[string]string {
	onKeys := corecmd.NewTable(command.Limits{})
	script.NewEngine(script.Options{}).Extend(onKeys)
	t, err := newDispatchTable([2]command.Table{onKeys, onKeys}, rows())
	if err != nil {
		panic(err) // no server would start either
	}
	all := make(map[string]string, len(t.named))
	for name, e := range t.named {
		all[name] = e.refused
	}
	return all
}
