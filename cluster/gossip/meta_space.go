package gossip

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
)

// The meta bytes have space for a DNS name only once. This file decides what a node with long addresses leaves out.

const (
	// fullListSpace is the space for the longest lists.
	fullListSpace = maxKeys*4 + maxUnheard*8
	// leastListSpace is the space for four unheard nodes. It also suffices for an empty description and a digest.
	leastListSpace = 4 * 8

	digestBytes = 8
	digestLen   = 1 + 2*digestBytes
)

// digest returns the short form of a reference to a member. No name, id or address begins with #.
func digest(reference string) string {
	if len(reference) <= digestLen {
		return reference
	}
	sum := sha256.Sum256([]byte(reference))
	return "#" + hex.EncodeToString(sum[:digestBytes])
}

// Refers reports whether a Meta.Replaces stands for a name, an id or an address.
func Refers(replaces, text string) bool {
	return replaces == text || len(replaces) == digestLen && replaces == digest(text)
}

// checkSpace returns an error unless the addresses and labels leave some bytes for the lists, and Replaces can be announced.
func (m Meta) checkSpace(lists int) error {
	bare := m
	bare.Replaces, bare.Description = "", Description{}
	n := bare.size() + lists
	if _, ok := m.formWithin(metaMax); !ok {
		n = max(n, m.size())
	}
	if n > metaMax {
		return fmt.Errorf("%w: %d bytes, want at most %d: shorten addresses, rack or datacenter", ErrMeta, n, metaMax)
	}
	return nil
}

// size returns the length of the meta bytes with empty lists. A description counts only if a tail follows it.
func (m Meta) size() int {
	if !m.hasTail() {
		m.Description = Description{}
	}
	a := announcement{Meta: m}
	return len(a.appendUncut(nil))
}

// formWithin returns the most complete form of m whose size is within limit. It gives up the description before the text of Replaces,
// because an operator cannot read a digest.
func (m Meta) formWithin(limit int) (form Meta, ok bool) {
	if !m.hasTail() {
		return m, m.size() <= limit
	}
	// A node whose Replaces is its own name or address may simply join, so the other nodes must see that name or address.
	own := func(d Description) bool {
		return m.Replaces != "" && slices.Contains([]string{d.Name, d.Admin}, m.Replaces)
	}
	d, form := m.Description, m
	for _, form.Replaces = range []string{m.Replaces, digest(m.Replaces)} {
		for _, form.Description = range []Description{d, {Name: d.Name, Version: d.Version}, {Name: d.Name}, {}} {
			if len(form.Replaces) <= maxHost && own(form.Description) == own(d) && form.size() <= limit {
				return form, true
			}
		}
	}
	return m, false
}

// fitted returns the announcement as other nodes get it. It leaves space for the longest lists, if there is such a form.
func (a *announcement) fitted() announcement {
	fitted := *a
	form, ok := a.formWithin(metaMax - fullListSpace)
	if !ok && a.Replaces == "" {
		form, ok = a.formWithin(metaMax - leastListSpace)
	}
	if !ok {
		form, _ = a.formWithin(metaMax - 4*len(a.keys))
	}
	room := max(metaMax-form.size()-4*len(a.keys), 0) / 8
	fitted.Meta, fitted.unheard = form, a.unheard[:min(len(a.unheard), room)]
	return fitted
}
