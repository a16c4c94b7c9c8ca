package replay

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/migrate/bulkload"
	"github.com/rondokv/rondo/migrate/ledger"
	"github.com/rondokv/rondo/migrate/translate"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/resp/rdb"
	"github.com/rondokv/rondo/server/script"
)

const adviceToRename = "delete or rename the key on the target, or keep the names apart with --db or --exclude-prefix"

var errUnnamedKeys = errors.New("it could use the keys that --merge keeps. Run BGREWRITEAOF on the source first, or import its RDB file")

// merge runs the commands of an AOF so that they use only the keys of the ledger:
//
//   - A command runs after its keys are claimed. A key of somebody else stops the import, but DEL just leaves it out.
//   - A flush deletes the claimed keys.
//   - FUNCTION changes the libraries in memory. The target gets only the result, so that no command deletes or replaces its libraries.
//   - A command that can use keys without naming them is an error.
type merge struct {
	plan
	ctx       context.Context
	ledger    *ledger.Ledger
	libraries *script.Libraries

	waiting []keyedCommand // for the claim of their keys
	bytes   int64          // of waiting
}

// keyedCommand is a command with the database, the arguments and the keys that it has on the target.
type keyedCommand struct {
	source command
	db     int
	args   [][]byte
	keys   []targetKey
}

type targetKey struct {
	db   int
	name string
}

func (k targetKey) taken() error {
	return fmt.Errorf("key %.200q in database %d: %w\n%s", k.name, k.db, bulkload.ErrTaken, adviceToRename)
}

func newMerge(ctx context.Context, l *ledger.Ledger, p plan) *merge {
	return &merge{plan: p, ctx: ctx, ledger: l, libraries: script.NewEngine(script.Options{}).Libraries()}
}

func (m *merge) addLibrary(file string, r rdb.Record) error {
	if _, err := m.libraries.Load(string(r.Source), true); err != nil {
		return fmt.Errorf("%s: the function library %.60q: %w", file, r.Source, err)
	}
	return nil
}

// absorb handles the commands that a merge never sends, except flushes. It reports whether c is such a command.
//
// REQUIRES: translate.Command accepts c, and c is no SWAPDB that the plan has applied.
func (m *merge) absorb(c command) (absorbed bool, err error) {
	switch name := resp.Lower(c.args[0]); {
	case name == "swapdb", runsScript(c.args), sortsByPatterns(c.args):
		err = errUnnamedKeys
	case name == "function":
		err = m.changeLibraries(c.args[1:])
	case name == "script": // the cache of scripts is shared too, and clients fill it again
	default:
		return false, nil
	}
	if err != nil {
		return true, fmt.Errorf("%s: %w", c, err)
	}
	return true, nil
}

// changeLibraries runs FUNCTION. The command has succeeded on the source, so replacing a library is right without the option REPLACE too.
func (m *merge) changeLibraries(args [][]byte) (err error) {
	switch last := args[len(args)-1]; resp.Lower(args[0]) {
	case "load":
		_, err = m.libraries.Load(string(last), true)
	case "delete":
		err = m.libraries.Delete(string(last))
	case "flush":
		err = m.libraries.Flush()
	case "restore":
		policy := script.RestoreReplace
		if resp.EqualFold(last, "flush") {
			policy = script.RestoreFlush
		}
		err = m.libraries.Restore(args[1], policy)
	}
	return err
}

// keysOf returns all keys that a command reads or writes on the target.
func (m *merge) keysOf(c command) (keys []targetKey) {
	db := m.places.of(c.db)
	if other, index := destination(c.args); index > 0 {
		to := c.args[1]
		if resp.EqualFold(c.args[0], "copy") {
			to = c.args[2]
		}
		return []targetKey{{db, string(c.args[1])}, {m.places.of(other), string(to)}}
	}
	read, written := translate.Keys(c.args)
	for _, name := range slices.Concat(read, written) {
		keys = append(keys, targetKey{db, name})
	}
	return keys
}

func deletes(args [][]byte) bool {
	return resp.EqualFold(args[0], "del") || resp.EqualFold(args[0], "unlink")
}

// add is sender.add for a merge.
func (m *merge) add(s *sender, c command, args [][]byte) error {
	if absorbed, err := m.absorb(c); absorbed {
		return err
	}
	if resp.EqualFold(args[0], "flushall") || resp.EqualFold(args[0], "flushdb") {
		return m.clear(s, c)
	}
	m.waiting = append(m.waiting, keyedCommand{c, m.places.of(c.db), args, m.keysOf(c)})
	m.bytes += sizeOf(args)
	if len(m.waiting) >= batchCommands || m.bytes >= batchBytes {
		return m.flush(s)
	}
	return nil
}

// clear stands in for FLUSHALL or FLUSHDB.
func (m *merge) clear(s *sender, c command) error {
	err := m.flush(s)
	switch {
	case err != nil:
		return err
	case resp.EqualFold(c.args[0], "flushall"):
		err = m.ledger.ClearAll(m.ctx, nil)
	default:
		err = m.ledger.Clear(m.ctx, m.places.of(c.db), nil)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", c, err)
	}
	s.done++
	return nil
}

// flush runs the waiting commands. It releases the keys that are gone afterwards, since other clients may create them.
func (m *merge) flush(s *sender) error {
	batch := m.waiting
	m.waiting, m.bytes = nil, 0
	if len(batch) == 0 {
		return nil
	}
	names := map[int][]string{}
	for _, c := range batch {
		for _, k := range c.keys {
			names[k.db] = append(names[k.db], k.name)
		}
	}
	taken := map[targetKey]bool{}
	for db, keys := range names {
		slices.Sort(keys)
		names[db] = slices.Compact(keys)
		others, err := m.ledger.Claim(m.ctx, db, names[db])
		if err != nil {
			return err
		}
		for _, name := range others {
			taken[targetKey{db, name}] = true
		}
	}
	stop, err := sendUntaken(s, batch, taken)
	if err != nil { // a write may still be on its way, so its key stays claimed
		return err
	}
	for db, keys := range names {
		stop = errors.Join(stop, m.ledger.Release(m.ctx, db, keys))
	}
	return stop
}

// sendUntaken runs the commands up to the first that needs a key of somebody else. stop is the error of that command.
func sendUntaken(s *sender, batch []keyedCommand, taken map[targetKey]bool) (stop, err error) {
	for _, c := range batch {
		if i := slices.IndexFunc(c.keys, func(k targetKey) bool { return taken[k] }); i >= 0 {
			if !deletes(c.args) {
				return fmt.Errorf("%s: %w", c.source, c.keys[i].taken()), s.flush()
			}
			own := slices.DeleteFunc(slices.Clone(c.args[1:]), func(name []byte) bool { return taken[targetKey{c.db, string(name)}] })
			if len(own) == 0 {
				continue
			}
			c.args = slices.Concat(c.args[:1], own)
		}
		if err := s.add(c.source, c.db, c.args); err != nil {
			return nil, err
		}
	}
	return nil, s.flush()
}
