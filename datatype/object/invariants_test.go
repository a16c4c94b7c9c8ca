package object

import (
	"testing"

	"github.com/rondokv/rondo/test/invariantstest"
)

func TestWrongMergesBreakInvariants(t *testing.T) {
	older, newer := Stamp{HLC: 1, Node: 1}, Stamp{HLC: 2, Node: 1}
	total := func(n uint64) []Total { return []Total{{Name: older, N: n, Stamp: newer}} }
	for text, c := range map[string]struct{ merged, in KeyRow }{
		"lowered a tombstone": {KeyRow{Tombstone: older}, KeyRow{Tombstone: newer}},
		"older expiry":        {KeyRow{Expiry: Expiry{Stamp: older}}, KeyRow{Expiry: Expiry{Stamp: newer}}},
		"older value":         {KeyRow{Value: Value{Stamp: older}}, KeyRow{Value: Value{Stamp: newer}}},
		"under its tombstone": {KeyRow{Tombstone: newer, Value: Value{Stamp: older}}, KeyRow{}},
		"increments":          {KeyRow{Totals: total(1)}, KeyRow{Totals: total(2)}},
		"a reset had seen":    {KeyRow{}, KeyRow{Seen: total(1)}},
	} {
		invariantstest.Breaks(t, text, func(*testing.T) { c.merged.assertCovers(&c.in) })
	}
	invariantstest.Breaks(t, "older element", func(*testing.T) {
		e := &ElementRow{Stamp: older}
		e.assertLatest(e, &ElementRow{Stamp: newer})
	})
}
