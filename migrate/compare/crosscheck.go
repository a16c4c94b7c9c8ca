package compare

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/rondokv/rondo/migrate/endpoint"
)

const (
	drawnKeys = 32 // from each database of each shard, with RANDOMKEY
	plainKeys = 16 // of each encoding in each database are also read without DUMP
)

// unlisted holds keys that RANDOMKEY has returned, until SCAN lists them.
type unlisted map[string]bool

func newUnlisted(drawn []string) unlisted {
	u := unlisted{}
	for _, key := range drawn {
		u[key] = true
	}
	return u
}

func (u unlisted) remove(listed []string) {
	for _, key := range listed {
		delete(u, key)
	}
}

// compareUnlisted compares the keys that the source's SCAN has left out. Usually they were deleted meanwhile.
func (r *run) compareUnlisted(ctx context.Context, u unlisted) error {
	const note = "RANDOMKEY found keys at the source that SCAN did not list, so more keys may be missing. If the source is a proxy, name the server behind it."
	found, err := r.pair.compare(ctx, slices.Sorted(maps.Keys(u)))
	if err != nil {
		return err
	}
	missing := slices.ContainsFunc(found.differences, func(d Difference) bool { return d.Cause == Missing })
	if missing && r.CatchUp == nil && !slices.Contains(r.report.Notes, note) {
		r.report.Notes = append(r.report.Notes, note)
	}
	return r.suspect(ctx, found.differences)
}

// plainSample chooses the first keys of each encoding. A key stays chosen, so that a suspect is compared in the same way again.
type plainSample struct {
	mu   sync.Mutex
	keys [256][]string // by the type byte of the source's payload
}

func (s *plainSample) choose(key string, payload []byte) bool {
	if len(payload) == 0 {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	chosen := &s.keys[payload[0]]
	if len(*chosen) < plainKeys && !slices.Contains(*chosen, key) {
		*chosen = append(*chosen, key)
	}
	return slices.Contains(*chosen, key)
}

// confirm compares a key whose payloads are equal with ordinary commands, if it is in the sample and the user may run them.
func (p *pair) confirm(ctx context.Context, key string, payload []byte, out *page) error {
	if !p.sample.choose(key, payload) {
		return nil
	}
	err := p.byPages(ctx, key, smallBytes, out)
	if endpoint.Refused(err) {
		return nil
	}
	return err
}
