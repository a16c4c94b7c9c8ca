package catalog

import "errors"

// ErrNoCatalog says that a member runs a version without a catalog. Such a member counts as down.
//
// Deprecated: Every member that gets a link has a catalog.
var ErrNoCatalog = errors.New("catalog: the node has no catalog")
