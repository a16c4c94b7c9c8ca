package server

import (
	"github.com/rondokv/rondo/server/rights"
	"github.com/rondokv/rondo/server/stats"
)

// userTally adds the chunks of a connection to the counters of its user.
//
// Every command that a client sends is one step. A command that changes the user has a chunk of its own, and counts for the new user.
type userTally struct {
	user    *stats.User    // nil before the first chunk
	rights  *rights.Rights // of the login for which user was looked up; the pointer changes whenever the user does
	bytesIn int64          // the received bytes that are counted
	// scripted is how many commands the scripts of this chunk have called. EXEC reports them before the chunk's user is looked up.
	scripted int64
}

// tallyUser counts the chunk's commands, and all bytes that were read since the last chunk. The connection counts the bytes that it
// sends, because pushes belong to no chunk. REQUIRES: the chunk's replies are not encoded yet.
func (s *session) tallyUser() *stats.User {
	t := &s.pipe.tally
	if now := s.login.Rights(); now != t.rights {
		s.out.flush() // earlier replies count for the former user
		t.rights = now
		t.user = s.srv.totals.Users.Of(s.login.Name())
		s.conn.CountSentIn(&t.user.BytesOut)
	}
	received := s.conn.BytesIn()
	t.user.Sent.Add(int64(s.pipe.used))
	addAny(&t.user.BytesIn, received-t.bytesIn)
	t.bytesIn = received
	return t.user
}

// countScripted adds the commands of the chunk's scripts to the user. REQUIRES: tallyUser has run for the chunk.
func (t *userTally) countScripted() {
	if t.scripted != 0 {
		t.user.Scripted.Add(t.scripted)
		t.scripted = 0
	}
}

// onlyWaits reports whether the command's purpose is to wait, so that its time says nothing about the load. It has a chunk of its own.
func (e *entry) onlyWaits() bool {
	name := e.cmd.Name
	return name == "wait" || name == "waitaof" || name == "sync"
}
