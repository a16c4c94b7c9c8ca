package compare

import (
	"context"
	"slices"

	"github.com/rondokv/rondo/migrate/selection"
)

// selected removes the keys that the prefixes do not select.
func (r *run) selected(keys []string) []string {
	return slices.DeleteFunc(keys, func(key string) bool { return !r.Selection.HasName(key) })
}

// compareSelected compares the selected keys of a page of the source.
func (r *run) compareSelected(ctx context.Context, keys []string) (page, error) {
	listed := len(keys)
	found, err := r.pair.compare(ctx, r.selected(keys))
	found.listed = listed
	return found, err
}

// extrasOfSource finds the keys of a page of the target that the source should have, but lacks.
func (r *run) extrasOfSource(ctx context.Context, keys []string) (found page, err error) {
	var own []string
	for _, key := range keys {
		counts := r.Selection.HasName(key)
		if counts && r.Imported != nil {
			counts, err = r.Imported(r.pair.sides[1].db, key)
		}
		if err != nil {
			return found, err
		} else if counts {
			own = append(own, key)
		}
	}
	found, err = r.pair.extras(ctx, own)
	found.listed = len(keys)
	return found, err
}

// setAside separates the keys that were rightly skipped: their types are unsupported, and the target lacks them.
func (p *pair) setAside(ctx context.Context, keys []string) (rest []string, skipped []selection.Unsupported, err error) {
	if !p.skipUnsupported || p.sides[0].lacksDatabase {
		return keys, nil, nil
	}
	kinds, err := p.sides[0].Types(ctx, p.db, keys)
	if err != nil || !slices.ContainsFunc(kinds, func(kind string) bool { return !p.route.Supports(kind) }) {
		return keys, nil, p.sides[0].blame(err)
	}
	atTarget, err := p.sides[1].expiries(ctx, keys)
	for i, k := range atTarget {
		if k.Exists || p.route.Supports(kinds[i]) {
			rest = append(rest, keys[i])
		} else {
			skipped = append(skipped, selection.Unsupported{DB: p.db, Key: keys[i], Type: kinds[i]})
		}
	}
	return rest, skipped, err
}
