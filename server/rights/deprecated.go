package rights

import "github.com/rondokv/rondo/resp"

// Check is Scope.Check in database 0.
//
// Deprecated: Use Rights.In, since a user may be limited to databases.
func (r *Rights) Check(c *resp.Command, args [][]byte) Verdict { return r.In(0).Check(c, args) }

// CheckPatterns is Scope.CheckPatterns in database 0.
//
// Deprecated: Use Rights.In.
func (r *Rights) CheckPatterns(c *resp.Command, args [][]byte) resp.Error {
	return r.In(0).CheckPatterns(c, args)
}

// MayReadKey is Scope.MayReadKey in database 0.
//
// Deprecated: Use Rights.In.
func (r *Rights) MayReadKey(key []byte, with []*resp.Command) bool {
	return r.In(0).MayReadKey(key, with)
}

// WithFeed returns the scope unchanged.
//
// Deprecated: The streams of the change feed need their special rights whether the feed is on or off.
func (in Scope) WithFeed(bool) Scope { return in }
