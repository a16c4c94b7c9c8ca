package keyspace

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// comparison is a range of cursors in one partition, with the pages of enough replicas for the level.
type comparison struct {
	voters  *voters
	present replicaSet
	pages   []*page // by position on the preference list; nil unless present
	last    uint64  // the range begins at the cursor of the walk
}

// sighting is a key in the page of one replica.
type sighting struct {
	*Listed
	by replicaSet
}

func compareKeys(a, b *Listed) int {
	return cmp.Or(cmp.Compare(a.at, b.at), bytes.Compare(a.Name, b.Name))
}

// judge returns the keys that may be alive, in the order of their cursors. disputed are those on which too few replicas agree.
func (c *comparison) judge() (keys, disputed []*Listed) {
	var all []sighting
	for i, p := range c.pages {
		if p == nil {
			continue
		}
		for j := range p.keys {
			if p.keys[j].at > c.last {
				break
			}
			all = append(all, sighting{&p.keys[j], 1 << i})
		}
	}
	slices.SortFunc(all, func(a, b sighting) int { return compareKeys(a.Listed, b.Listed) })
	for len(all) > 0 {
		n := 1
		for n < len(all) && compareKeys(all[0].Listed, all[n].Listed) == 0 {
			n++
		}
		switch key, agreed := c.verdict(all[:n]); {
		case !agreed:
			keys, disputed = append(keys, all[0].Listed), append(disputed, all[0].Listed)
		case key != nil && key.Type != object.TypeNone:
			keys = append(keys, key)
		}
		all = all[n:]
	}
	return keys, disputed
}

// verdict returns the version of one key on which enough replicas agree; nil if they agree that the key is missing.
func (c *comparison) verdict(sightings []sighting) (key *Listed, agreed bool) {
	lacking := c.present
	for _, s := range sightings {
		var same replicaSet
		for _, other := range sightings {
			if other.Type == s.Type && other.version == s.version {
				same |= other.by
			}
		}
		if same == c.present || c.voters.enough(same) {
			return s.Listed, true
		}
		lacking &^= s.by
	}
	return nil, c.voters.enough(lacking)
}
