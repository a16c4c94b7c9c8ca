package acl

import (
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/rights"
)

// Members knows the feature level of a cluster.
//
// Deprecated: Every member can enforce all rights.
type Members interface {
	AllHave(level wire.FeatureLevel) bool
}

// CheckMembers returns no error.
//
// Deprecated: Every member can enforce all rights.
func CheckMembers(Members, *rights.Rights) resp.Error { return "" }

// CheckUsable returns no error.
//
// Deprecated: Every member can enforce all rights.
func (t *Users) CheckUsable(*rights.Rights) resp.Error { return "" }
