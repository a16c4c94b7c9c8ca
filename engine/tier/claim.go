package tier

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/internal/disk"
)

const (
	renewEvery = time.Minute
	// leaseTime is how long a renewal allows uploads and deletions.
	leaseTime = 2 * renewEvery
	// findTimeout limits the search for the newest key of the owner record. A listing that hangs must not delay the next probe for long.
	findTimeout = 15 * time.Second
	// probation is the number of renewals before a directory on a new mount deletes objects. If it is a disk snapshot, the original has objected by then.
	probation = 4
)

var errRival = errors.New("another copy of this data directory owns its objects in the storage tier: " +
	"if the other copy will never run again, start once with --tier.take-over; to copy a node, restore a backup")

// claim is the right of one data directory to upload and delete the objects of a store id.
type claim struct {
	site     Site
	objects  Objects
	location string
	run      string
	mount    string
	opened   time.Time
	state    atomic.Pointer[claimState]

	mu       sync.Mutex // serializes changes, with their I/O
	file     claimFile
	force    bool // the next renewal overwrites any record
	renewals int
}

// claimState is the part of a claim that can be read without a wait.
type claimState struct {
	renewed             time.Time
	problem             error // why the last renewal failed
	proven              bool  // the probation is over
	recalling, released bool
}

// openClaim sends no request. A directory without stubs needs no former claim, so a copy of it takes a new store id.
func openClaim(site Site, o Options, objects Objects, hasStubs bool) (*claim, error) {
	fresh, err := newClaimFile(site)
	if err != nil {
		return nil, err
	}
	file, err := readClaimFile(site)
	switch copied := file.Store == "" || file.Inode != fresh.Inode; {
	case err != nil:
		return nil, err
	case copied && !hasStubs:
		file = fresh
	case file.Store == "":
		return nil, fmt.Errorf("%s is missing, so the tables in the storage tier cannot be found: put it back, or restore a backup", site.path(claimName))
	case copied && !o.TakeOver:
		return nil, errRival
	case copied:
		file.Inode, file.Mount = fresh.Inode, ""
	}
	c := &claim{site: site, objects: objects, location: o.Location, run: newObjectID().String(), mount: fresh.Mount, opened: time.Now(), file: file, force: o.TakeOver}
	c.state.Store(&claimState{recalling: file.Recalling})
	return c, nil
}

func (c *claim) publishLocked(change func(*claimState)) {
	s := *c.state.Load()
	change(&s)
	c.state.Store(&s)
}

// held reports whether objects may be uploaded.
func (s *claimState) held() bool { return s.problem == nil && time.Since(s.renewed) < leaseTime }

// probe reads the owner record, and renews it if that is due. An error means an outage. Other failures go into the state.
func (c *claim) probe(ctx context.Context, hasStubs bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.state.Load()
	if s.released {
		return nil
	}
	key := ownerKey(c.file.Store)
	r, err := readRecord(ctx, c.objects, key)
	if c.rewritesLocked(err, hasStubs) { // one wrong answer must not overwrite the record of a rival
		r, err = readRecord(ctx, c.objects, key)
	}
	rewrite := c.rewritesLocked(err, hasStubs)
	var problem error
	switch {
	case err != nil && !rewrite:
		return err
	case errors.Is(s.problem, errRival):
		return err
	case errors.Is(err, errNoRecord) && c.mayBeRemovedLocked():
		return nil
	case rewrite || time.Since(s.renewed) >= renewEvery:
		problem = c.renewLocked(ctx, newestRecord{record: r, key: key, failure: err})
	}
	c.publishLocked(func(s *claimState) { s.problem = problem })
	return nil
}

// rewritesLocked reports whether a read of the owner record has failed in a way that a new record repairs.
func (c *claim) rewritesLocked(err error, hasStubs bool) bool {
	return errors.Is(err, errBadRecord) || errors.Is(err, errNoRecord) && (!hasStubs || c.force && c.file.Location == c.location)
}

// mayBeRemovedLocked reports whether the cluster may have erased this store. A removed node soon stops again, and must leave no new objects.
func (c *claim) mayBeRemovedLocked() bool {
	return c.renewals == 0 && !c.force && c.file.Location == c.location && !c.file.Recalling && time.Since(c.opened) < renewEvery
}

// disputeLocked stops a rival that has taken the record from this running node. A node that never held the record leaves it alone.
func (c *claim) disputeLocked(ctx context.Context, key recordKey) error {
	if c.renewals == 0 {
		return errRival
	}
	err := record{Node: c.site.Node}.write(ctx, c.objects, key)
	if err != nil {
		return err
	}
	return errRival
}

// renewLocked writes the owner record, unless a rival has written it. first is the read of its first key, which is repaired if it has failed.
func (c *claim) renewLocked(ctx context.Context, first newestRecord) error {
	finding, cancel := context.WithTimeoutCause(ctx, findTimeout, errTimeout)
	defer cancel()
	stored, err := findNewest(finding, c.objects, first)
	switch {
	case err != nil:
		return err
	case stored.failure == nil && !c.file.wrote(stored.record) && !c.force:
		return c.disputeLocked(ctx, stored.key)
	case stored.failure != nil && stored.key != first.key && !errors.Is(stored.failure, errBadRecord) && !c.force:
		return fmt.Errorf("read the owner record: %w", stored.failure) // it may be the record of a rival
	}
	f := c.file
	if !slices.Contains(f.Runs, c.run) { // a request of the last run may still arrive, and the first key counts again if the later keys are deleted
		f.Runs = slices.DeleteFunc(slices.Clone(f.Runs), func(run string) bool {
			return run != stored.Run && run != first.Run && run != f.Runs[len(f.Runs)-1]
		})
		f.Runs = append(f.Runs, c.run)
	}
	f.Count = max(f.Count, stored.key.since) + 1 // an old copy that takes over has a lower count
	if c.renewals+1 >= probation {
		f.Mount = c.mount
	}
	err = f.write(c.site)
	if err != nil {
		return err
	}
	c.file = f
	err = c.storeLocked(ctx, first, stored)
	if err != nil {
		return fmt.Errorf("write the owner record: %w", err)
	}
	c.force = false
	c.renewals++
	c.publishLocked(func(s *claimState) { s.renewed, s.proven = time.Now(), f.Mount == c.mount })
	return nil
}

// storeLocked writes the record to its newest key, or to a new key once that key has had its renewals.
func (c *claim) storeLocked(ctx context.Context, first, stored newestRecord) error {
	r, key := record{Node: c.site.Node, Run: c.run, Count: c.file.Count}, stored.key
	if r.Count-key.since >= renewalsPerKey {
		key.since = r.Count
	}
	err := r.write(ctx, c.objects, key)
	if err == nil && first.failure != nil && key != first.key {
		err = r.write(ctx, c.objects, first.key)
	}
	if err != nil {
		return err
	}
	superseded := stored.later[:max(len(stored.later)-keptRenewalKeys, 0)]
	_ = removeKeys(ctx, c.objects, superseded) // or the next renewal does
	return nil
}

// checkReplace returns an error if the location refuses to replace the owner record, as a bucket with a retention policy does.
// REQUIRES: the record has just been renewed.
func (c *claim) checkReplace(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := record{Node: c.site.Node, Run: c.run, Count: c.file.Count}.write(ctx, c.objects, ownerKey(c.file.Store))
	if errors.Is(err, ErrUnreachable) { // some servers throttle two writes of a key within a second
		return nil
	}
	return err
}

// confirmLocation records that the location has passed all checks. Later starts take its failures for an outage, not for wrong settings.
func (c *claim) confirmLocation() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.file.Location = c.location
	return c.file.write(c.site)
}

// setRecall is durable when it returns.
func (c *claim) setRecall(on bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	f := c.file
	f.Recalling, f.Emptied = on, f.Emptied && on
	err := f.write(c.site)
	if err != nil {
		return err
	}
	c.file = f
	c.publishLocked(func(s *claimState) { s.recalling, s.released = on, s.released && on })
	return nil
}

// release deletes the owner record at the end of a recall. REQUIRES: the store has no objects.
func (c *claim) release(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.file.Recalling {
		return nil
	}
	err := removeLaterKeys(ctx, c.objects, c.file.Store)
	if err == nil {
		err = errors.Join(c.objects.Sweep(ctx, tablesDir(c.file.Store)), c.objects.Remove(ctx, ownerKey(c.file.Store).String()))
	}
	if err == nil {
		c.file.Emptied = true
		err = c.file.write(c.site)
	}
	c.publishLocked(func(s *claimState) { s.renewed, s.released = time.Time{}, err == nil })
	return err
}

// claimFile is the local half of a claim. It is durable before the owner record is written, so only a stale copy is behind the record.
type claimFile struct {
	Store     string   `json:"store"`
	Location  string   `json:"location"` // the last location that has passed the checks of a start
	Inode     uint64   `json:"inode"`    // of the anchor
	Mount     string   `json:"mount"`    // the boot id and the device on which no rival has appeared
	Runs      []string `json:"runs"`     // whose record may be the stored one, newest last
	Count     uint64   `json:"count"`
	Recalling bool     `json:"recalling"`
	Emptied   bool     `json:"emptied"` // the recall has deleted all objects
}

const claimName = "claim"

// wrote reports whether this directory has written a record.
func (f claimFile) wrote(r record) bool { return slices.Contains(f.Runs, r.Run) && r.Count <= f.Count }

// readClaimFile returns the zero value if there is no file.
func readClaimFile(site Site) (f claimFile, err error) {
	file, err := site.FS.Open(site.path(claimName))
	if err != nil {
		return f, unlessGone(err)
	}
	err = errors.Join(json.NewDecoder(file).Decode(&f), file.Close())
	if err != nil {
		return f, fmt.Errorf("read %s: %w", site.path(claimName), err)
	}
	return f, nil
}

func (f claimFile) write(site Site) error {
	name := site.path(claimName)
	b, err := json.Marshal(f)
	if err == nil {
		err = writeDraft(site.FS, name, bytes.NewReader(b))
	}
	if err == nil {
		err = site.FS.Rename(name+draftSuffix, name)
	}
	if err != nil {
		return err
	}
	return disk.SyncDirIn(site.FS.OpenDir, site.FS.PathDir(name))
}

// newClaimFile makes the tier's directory and the anchor, and returns a claim for a new store id.
func newClaimFile(site Site) (claimFile, error) {
	err := site.FS.MkdirAll(site.path(""), 0o700)
	if err != nil {
		return claimFile{}, err
	}
	anchor, err := site.FS.OpenReadWrite(site.path("anchor"), vfs.WriteCategoryUnspecified)
	if err != nil {
		return claimFile{}, err
	}
	info, err := anchor.Stat()
	err = errors.Join(err, anchor.Close(), disk.SyncDirIn(site.FS.OpenDir, site.Dir))
	if err != nil {
		return claimFile{}, err
	}
	return claimFile{Store: newObjectID().String(), Inode: inode(info), Mount: site.BootID + " " + info.DeviceID().String()}, nil
}
