package acl

import (
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/rights"
)

// Members knows the feature level of a cluster. cluster.Node implements it.
type Members interface {
	// AllHave must not block, and any goroutine may call it.
	AllHave(level wire.FeatureLevel) bool
}

// CheckMembers returns why rights may be neither stored nor used yet; empty if every member can enforce them, or if members is nil.
func CheckMembers(members Members, r *rights.Rights) resp.Error {
	if members != nil && r.LimitsDatabases() && !members.AllHave(wire.FeatureLevel6) {
		return resp.ErrDatabaseRules
	}
	return ""
}
