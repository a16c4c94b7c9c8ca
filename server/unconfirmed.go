package server

import (
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/consistency"
)

// A node that has reached no majority since its start may have missed the revocation of a user. It keeps its data from the users whose
// configured levels need a majority anyway. See docs/design/access.md#a-node-without-a-majority.

// touchesData reports whether a command can show or change keys, messages or functions, or can show a secret.
func (e *entry) touchesData() bool {
	const data = resp.CatKeyspace | resp.CatRead | resp.CatWrite | resp.CatPubSub | resp.CatScripting
	return e.cmd.Categories&data != 0 || e.levels || e.reveals
}

// needsNoMajority reports whether the user, the node or the prefixes of a command's keys have a level below QUORUM. Levels that the
// client has chosen do not count.
func (s *session) needsNoMajority(e *entry, args [][]byte) bool {
	user, policy := s.exec.Levels.User(), s.exec.Levels.Policy()
	replicas := max(int(s.srv.topology().Place(0).Replicas), 2) // with one replica, ONE would count as a majority
	below := func(c quorum.Choice) bool { return c.Sloppy || !c.Level.Majority(replicas) }
	weak := func(rule consistency.Levels) bool {
		l := user.Or(rule).Or(policy.Defaults)
		return below(l.Read) || below(l.Write)
	}
	if weak(consistency.Levels{}) {
		return true
	}
	if e.cmd.Categories&(resp.CatScripting|resp.CatDangerous) != 0 { // scripts and SORT can read keys that they do not name
		return false
	}
	keys, _ := e.cmd.KeyRefs(args)
	return len(keys) > 0 && !slices.ContainsFunc(keys, func(k resp.KeyRef) bool { return !weak(policy.Rules.Find(args[k.Pos]).Levels) })
}
