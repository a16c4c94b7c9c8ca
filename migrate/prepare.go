package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/ledger"
	"github.com/rondokv/rondo/migrate/scancopy"
)

var errFlushesMore = errors.New("--flush would also delete the target's keys that are not selected: " +
	"use --merge to keep the target's keys, or run FLUSHALL on the target first")

// RequireRondo returns an error if the target of an import is another server. Swapped arguments would otherwise empty the source.
func RequireRondo(target *endpoint.Server) error {
	if target.Product != "Rondo" {
		return fmt.Errorf("the target is %s, but --to must name a Rondo node; to copy from Rondo back into Redis, add --to-redis", target)
	}
	return nil
}

func (o Options) checkProducts(source, target *endpoint.Server) error {
	switch {
	case !o.ToRedis && source.Product == "Rondo" && source.Identity.Same(target.Identity):
		return errors.New("the source and the target are the same Rondo")
	case !o.ToRedis:
		return RequireRondo(target)
	case source.Product != "Rondo" || target.Product != "Redis" && target.Product != "Valkey":
		return fmt.Errorf("--to-redis copies from Rondo into Redis or Valkey, but the source is %s, and the target is %s", source, target)
	case target.Cluster:
		return errors.New("the target is a Redis Cluster: copy into one server, and run redis-cli --cluster import from there")
	case target.Info["role"] == "slave":
		return errors.New("the target is a replica: name its master")
	}
	return nil
}

// checkDatabases makes sure that the target has a place for each selected database.
func (o Options) checkDatabases(ctx context.Context, source, target *endpoint.Server) error {
	needed := map[int]int{}
	maps.Copy(needed, o.Selection.Databases)
	for _, shard := range source.Shards() {
		databases, err := shard.Databases(ctx)
		if err != nil {
			return fmt.Errorf("count the source's keys: %w", err)
		}
		for db := range databases {
			if to, selected := o.Selection.Target(db); selected {
				needed[db] = to
			}
		}
	}
	for from, to := range needed {
		if err := target.Shards()[0].CheckTarget(to); err != nil {
			return err
		}
		has, err := target.Shards()[0].HasDatabase(ctx, to)
		if err != nil {
			return fmt.Errorf("select database %d of the target: %w", to, err)
		} else if !has {
			return fmt.Errorf("the target has no database %d: choose the databases with --db, and give this one a lower number, as in --db %d:1", to, from)
		}
	}
	return nil
}

// checkTypes refuses to replace the keys of a Redis with a copy that would stop at a JSON document or a Bloom filter.
func (im *importer) checkTypes(ctx context.Context, source *endpoint.Server) error {
	if !im.ToRedis || !im.Flush || im.SkipUnsupported {
		return nil
	}
	if keys, err := countKeys(ctx, im.target); err != nil || keys == 0 {
		return err
	}
	im.Notice("Checking that the target supports the types of all keys, before its own keys are deleted.")
	ctx, stop := im.untilFinish(ctx)
	defer stop()
	o := im.scanOptions()
	o.Progress = func(done, total int64) { im.Progress(Progress{Phase: Checking, Done: done, Total: total}) }
	err := scancopy.CheckTypes(ctx, source, im.target, o)
	return cmp.Or(context.Cause(ctx), err)
}

// prepare resumes or begins the import, and opens the ledger of a merge.
func (im *importer) prepare(ctx context.Context, source *endpoint.Server, resumed bool) error {
	keys, err := countKeys(ctx, im.target)
	if err != nil {
		return err
	}
	mode, err := im.mode.read(ctx)
	if err == nil && keys > 0 {
		err = im.checkSharing(mode, resumed)
	}
	if err != nil {
		return err
	}
	resume, err := im.decide(source, keys, resumed)
	if err == nil {
		err = im.mode.enter(ctx, mode)
	}
	if err == nil && (!resumed || keys == 0) { // none of the target's keys is from this import
		err = os.RemoveAll(im.state.ledgerDir())
	}
	noMode := mode == "" && (!resume || im.state.NoMode)
	if err == nil && !resume {
		err = im.state.begin(plan{Target: im.target.Identity, Slots: slotsOf(source), choices: im.choices(), NoMode: noMode, Leftovers: keys > 0})
	} else if err == nil {
		im.Notice("Resuming the import in " + im.StateDir + ".")
		im.state.choices, im.state.NoMode = im.choices(), noMode
		err = im.state.save()
	}
	if err == nil && im.Merge {
		im.ledger, err = ledger.Open(im.state.ledgerDir(), im.target.Shards()[0])
	}
	return err
}

// checkSharing refuses a run that could take another source's keys for its own. No flag overrides it.
func (im *importer) checkSharing(mode conf.ImportMode, resumed bool) error {
	switch earlier := im.state.plan; {
	case resumed && earlier.Merge != im.Merge:
		return im.otherChoices("use another directory with --state")
	case im.mode.opposes(mode) && im.Merge:
		return errExclusive
	case im.mode.opposes(mode):
		return errMerged
	case earlier.Merge && (!im.target.Matches(earlier.Target) || mode == conf.ImportNone && !earlier.NoMode):
		advice := "use another directory with --state"
		if mode == "" { // this user may not learn which server the target is
			advice += ", or resume the merge as the user that began it"
		}
		return fmt.Errorf("the directory %s holds a merge into another target, or into data that was replaced since: %s", im.StateDir, advice)
	}
	return nil
}

func (im *importer) otherChoices(alternative string) error {
	return fmt.Errorf("%s holds an import with other choices (%s): repeat these flags, or %s",
		im.StateDir, cmp.Or(im.state.flags(), "all keys, without --merge"), alternative)
}

// decide chooses between resuming and beginning, for a target with so many keys.
func (im *importer) decide(source *endpoint.Server, keys int64, resumed bool) (resume bool, err error) {
	var obstacle error // that --flush overrides
	switch same := im.target.Matches(im.state.Target); {
	case keys > 0 && same && !im.state.allow(im.choices()):
		obstacle = im.otherChoices("use another directory with --state; --flush replaces " + im.ownKeys())
	case im.state.completed() && same && !im.Flush && !im.Overwrite:
		return false, errCompleted
	case keys == 0 || !resumed && im.Merge: // nothing to lose
	case !same && im.Flush && !im.Selection.All():
		return false, errFlushesMore
	case !resumed && !im.Selection.All():
		return false, fmt.Errorf("the target is not empty (keys: %d): empty it with FLUSHALL, or add --merge to keep them; to resume an import, give its directory with --state", keys)
	case !resumed:
		obstacle = notEmpty(keys, ", or --merge to keep them; to resume an import, give its directory with --state")
	case !same:
		obstacle = fmt.Errorf("%s holds an import into another server: give that target, or another directory with --state", im.StateDir)
	case !im.state.fits(source):
		obstacle = errResharded
	case im.state.completed() && im.Flush:
		im.Notice("The earlier import was complete. Replacing " + im.ownKeys() + " with a new copy, because of --flush.")
	case im.state.LostKeys && !im.AllowEviction:
		im.Notice("The target evicted keys of the earlier import. Replacing " + im.ownKeys() + " with a new copy.")
	default:
		return true, nil
	}
	if im.Flush {
		return false, nil
	}
	return false, obstacle
}

// ownKeys names the keys that the import may delete.
func (o Options) ownKeys() string {
	if o.Merge {
		return "the keys of this import"
	}
	return "all keys of the target"
}

func (o Options) choices() choices {
	return choices{Selection: o.Selection.String(), Merge: o.Merge, SkipUnsupported: o.SkipUnsupported}
}
