package replay

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/rondokv/rondo/migrate/dumpfile"
	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/translate"
	"github.com/rondokv/rondo/resp/rdb"
)

// near is how long an import may take. Expiries that are later than that need no shift.
const near = 24 * time.Hour

// Time is divided into eras of translate.ShiftWidth. The shifted times take an era in which the data has no expiry.
const (
	firstEra = 2  // begins in the year 2248
	lastEra  = 14 // ends in the year 4060, before the latest expiry that a hash field can have
)

// plan is how the files are written.
type plan struct {
	started time.Time
	shift   *translate.Shift // nil if there are no commands
	places  numbering        // for each database at the start, its number in the target; nil if SWAPDB must be sent
}

func newShift(started time.Time, era int64) *translate.Shift {
	return &translate.Shift{Near: started.Add(near).UnixMilli(), Far: era * translate.ShiftWidth}
}

// planForPipe cannot know whether commands follow an RDB, and so trusts the RDB's mark.
func planForPipe(f *dumpfile.File, started time.Time) plan {
	if f.IsSnapshot() {
		return plan{started: started}
	}
	return plan{started: started, shift: newShift(started, lastEra)}
}

// checker is the visitor that finds what would stop an import, and makes the plan.
type checker struct {
	started  time.Time
	commands bool
	scripts  bool
	eras     [lastEra + 1]bool // that have an expiry
	origins  numbering         // for each database, its number at the start
	used     map[int]bool      // the databases that are written, by their numbers at the start
	longest  struct {
		bytes   int
		command string
	}
}

func newChecker(started time.Time) *checker {
	return &checker{started: started, origins: numbering{}, used: map[int]bool{}}
}

func (c *checker) expiry(ms int64) int64 {
	if era := ms / translate.ShiftWidth; era >= 0 && era <= lastEra {
		c.eras[era] = true
	}
	return ms
}

func (c *checker) record(file string, r rdb.Record) error {
	if r.Value == nil {
		return nil
	}
	if r.DB > maxDatabase {
		return fmt.Errorf("%s: the key %.200q is in database %d, which no server has", file, r.Key, r.DB)
	}
	c.used[c.origins.of(r.DB)] = true
	c.expiry(r.ExpiresAt)
	for i := range r.Value.Elements {
		c.expiry(r.Value.Elements[i].ExpireAt)
	}
	return nil
}

func (c *checker) command(cmd command) error {
	args, _, err := translate.Command(cmd.args)
	if err != nil {
		return fmt.Errorf("%s: %w", cmd, err)
	}
	if c.commands = true; c.origins.swap(cmd.args) {
		return nil
	}
	c.used[c.origins.of(cmd.db)] = true
	if db, index := destination(cmd.args); index > 0 {
		c.used[c.origins.of(db)] = true
	}
	c.scripts = c.scripts || runsScript(cmd.args)
	translate.MapExpiries(cmd.args, c.started.UnixMilli(), c.expiry)
	for _, arg := range args {
		if len(arg) > max(c.longest.bytes, 1<<20) {
			c.longest.bytes, c.longest.command = len(arg), cmd.String()
		}
	}
	return nil
}

// plan also checks the files against the limits of the target.
func (c *checker) plan(ctx context.Context, target endpoint.Shard) (plan, error) {
	p := plan{started: c.started}
	if !c.scripts {
		p.places = c.origins.inverse()
	}
	for era := int64(lastEra); c.commands && p.shift == nil; era-- {
		if era < firstEra {
			return p, errors.New("the expiries in the files are spread over all centuries until the year 4060, which leaves no range for temporary expiries. Import an RDB file instead")
		}
		if !c.eras[era] {
			p.shift = newShift(c.started, era)
		}
	}
	for _, db := range slices.Sorted(maps.Keys(c.used)) {
		if err := confirmDatabase(ctx, target, p.places.of(db)); err != nil {
			return p, err
		}
	}
	if c.longest.bytes == 0 {
		return p, nil
	}
	// The user may lack the right to CONFIG. Then the command itself will tell.
	setting := target.Client(0).ConfigGet(ctx, "proto-max-bulk-len").Val()["proto-max-bulk-len"]
	if limit, err := strconv.Atoi(setting); err == nil && c.longest.bytes > limit {
		return p, fmt.Errorf("%s: an argument has %d bytes, but the target accepts only %d. Raise its proto-max-bulk-len", c.longest.command, c.longest.bytes, limit)
	}
	return p, nil
}
