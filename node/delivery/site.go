package delivery

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
)

// siteState is the name under which the store keeps a savedSite.
const siteState = "backup-site"

// Site tells a node from its copy in a staging cluster, which has both another address and another gossip key.
type Site struct {
	Addr string
	Keys []string // fingerprints; none for a node without a key
}

func (s Site) copies(original Site) bool {
	shares := len(original.Keys) == 0 || slices.ContainsFunc(s.Keys, func(k string) bool { return slices.Contains(original.Keys, k) })
	return original.Addr != "" && s.Addr != original.Addr && !shares
}

// savedSite says where a node has last run with a repository.
type savedSite struct {
	Node     object.NodeID
	Location string
	Site     Site
}

var errCopy = errors.New("setting backup.to: this node has a new address and a new gossip-key, so it seems to be a copy, and " +
	"would damage the original's backups. Remove backup.to, or name another repository. If it is the original, add its former key to gossip-key")

// checkSite refuses a copy of a data directory in the repository of its original. The copy has the original's ids, so it would take the
// original's backups for its own. report stands in for a node that has saved no site yet.
func checkSite(store *engine.Store, o ArchiveOptions, report savedReport) error {
	id, _, _ := store.Identity()
	stored, _ := store.LoadState(siteState) // a damaged state counts as absent
	var last savedSite
	if json.Unmarshal(stored, &last) != nil || last.Node != id {
		last = savedSite{id, report.Location, report.Site}
	}
	if o.Location == "" {
		return nil
	}
	if last.Location == o.Location && o.Site.copies(last.Site) {
		return errCopy
	}
	next, err := json.Marshal(savedSite{id, o.Location, o.Site})
	if err != nil || bytes.Equal(next, stored) {
		return err
	}
	return store.SaveState(siteState, next)
}
