package tier

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/rondokv/rondo/internal/disk"
)

const (
	// listEvery is the pause between listings. They find the objects of uploads that ended after their sender had given up.
	listEvery = time.Hour
	// walkShares: the search for copied stubs takes at most one share of the time.
	walkShares = 20
)

// collector deletes the objects that nothing names. Only the mover's goroutine uses it.
type collector struct {
	site    Site
	objects Objects
	store   string
	fs      *tableFS
	holds   *holds

	known              map[ObjectID]bool // the objects that may exist
	pinned             string            // a directory whose stubs have kept an object in the last pass
	settled            bool              // the last listing was not the first after a start or a failure
	nextList, nextWalk time.Time
}

// newObject returns the name for an upload.
func (c *collector) newObject() ObjectID {
	id := newObjectID()
	if c.known != nil { // else the first listing finds it
		c.known[id] = true
	}
	return id
}

func (c *collector) listSoon() { c.nextList, c.settled = time.Time{}, false }

var errHeld = errors.New("a restore has suspended deletions")

// run makes one pass, or returns errHeld. REQUIRES: no upload of the mover is under way.
func (c *collector) run(ctx context.Context) error {
	free := c.holds.searching.TryLock()
	if !free {
		return errHeld
	}
	endSearch := sync.OnceFunc(c.holds.searching.Unlock)
	defer endSearch()
	unlisted := c.holds.uploaded.Swap(false)
	if unlisted {
		c.listSoon()
	}
	var sweepErr error
	if !time.Now().Before(c.nextList) {
		listed, err := listObjects(ctx, c.objects, c.store)
		if err != nil {
			return fmt.Errorf("list objects: %w", err)
		}
		c.known, c.nextList = listed, time.Now().Add(listEvery)
		if !c.settled {
			c.nextList, c.settled = time.Now().Add(putTimeout), true
		}
		sweepErr = c.objects.Sweep(ctx, tablesDir(c.store))
	}
	unused, err := c.unused()
	endSearch()
	if err == nil {
		err = removeObjects(ctx, c.objects, c.store, unused)
	}
	if err != nil {
		return fmt.Errorf("delete unused objects: %w", err)
	}
	for id := range unused {
		delete(c.known, id)
	}
	if sweepErr != nil {
		return fmt.Errorf("delete unfinished uploads: %w", sweepErr)
	}
	return nil
}

// unused looks at the store before its copies: once a stub has left the store, no checkpoint can link it any more.
func (c *collector) unused() (map[ObjectID]bool, error) {
	began := time.Now()
	if began.Before(c.nextWalk) {
		return nil, nil
	}
	unused := maps.Clone(c.known)
	c.fs.dropUsed(unused)
	c.pinned = ""
	if len(unused) == 0 {
		return nil, nil
	}
	err := c.site.eachCopiedStub(c.site.Dir, 0, func(name string, stub Stub) {
		if unused[stub.Object] {
			c.pinned = c.site.FS.PathDir(name)
			delete(unused, stub.Object)
		}
	})
	c.nextWalk = began.Add(walkShares * time.Since(began))
	if err != nil {
		return nil, err
	}
	c.fs.dropUsed(unused)                                         // a copied stub may have been opened and removed meanwhile
	return unused, disk.SyncDirIn(c.site.FS.OpenDir, c.site.Rows) // a power cut must not bring back a replaced stub
}
