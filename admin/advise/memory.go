package advise

import (
	"fmt"

	"github.com/dustin/go-humanize/english"

	"github.com/rondokv/rondo/internal/machine/sizing"
)

const (
	// manyKeys is the number of a node's keys from which their memory is worth a sentence.
	manyKeys = 1_000_000
	// indexesLow is how much of their memory the filters and indexes may take after a removal. So the keys can grow by a third.
	indexesLow = 0.75
)

// indexUse returns the share of their memory that the member's filters and indexes need; 0 if that is not known.
func (m *Member) indexUse() float64 {
	if !m.known() || m.IndexLimitBytes == 0 {
		return 0
	}
	return float64(m.IndexBytes) / float64(m.IndexLimitBytes)
}

// warnOfMemory gives the memory that the keys of the tightest node need. A shortage adds no node, because more memory is usually cheaper.
func (a *advisor) warnOfMemory(g *group) {
	tightest, short := new(Member), 0
	for _, m := range g.nodes {
		if m.indexUse() > tightest.indexUse() {
			tightest = m.Member
		}
		if m.indexUse() > 1 {
			short++
		}
	}
	m := tightest
	if short == 0 && m.Keys < manyKeys {
		return
	}
	cacheBlocks, machine := sizing.ForIndexes(int64(m.IndexBytes))
	text := fmt.Sprintf("%sthe %d keys of node %s need %s for filters and indexes, and the node has %s for them. "+
		"These keys need %s of memory with the default settings, or cache.blocks of %s",
		g.in(), m.Keys, m.name(), bytesText(float64(m.IndexBytes)), bytesText(float64(m.IndexLimitBytes)),
		bytesText(float64(machine)), bytesText(float64(cacheBlocks)))
	if short == 0 {
		a.say("memory-fits", "%s", text)
		return
	}
	a.say("memory", "%s. On %s, new and absent keys cost disk reads. Add memory or nodes", text, english.Plural(short, "node", "nodes"))
}

// indexesFit reports whether the remaining nodes of a group have the memory for the keys of all its nodes.
func (g *group) indexesFit(left []*member) bool {
	var before, after float64
	for _, m := range g.nodes {
		before += m.Share
	}
	for _, m := range left {
		after += m.Share
	}
	for _, m := range left {
		if m.indexUse()*before > indexesLow*after {
			return false
		}
	}
	return true
}
