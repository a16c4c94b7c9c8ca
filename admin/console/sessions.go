package console

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/server"
)

const (
	sessionLifetime = 12 * time.Hour
	maxSessions     = 256 // at the limit, the user who has most sessions loses the oldest
)

// sessions are the logins at this node's console. They end with the process.
type sessions struct {
	mu  sync.Mutex
	all []session // oldest first
}

type session struct {
	digest [sha256.Size]byte // of the token
	login  *server.Login
	ends   time.Time
}

// open begins a session, and returns its token.
func (s *sessions) open(login *server.Login, now time.Time) string {
	token := rand.Text()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = slices.DeleteFunc(s.all, func(old session) bool { return !now.Before(old.ends) })
	if len(s.all) >= maxSessions {
		s.evictLocked()
	}
	s.all = append(s.all, session{digest: sha256.Sum256([]byte(token)), login: login, ends: now.Add(sessionLifetime)})
	return token
}

// evictLocked ends one session, so that a user who logs in again and again does not log out other users.
func (s *sessions) evictLocked() {
	counts := map[string]int{}
	for _, old := range s.all {
		counts[old.login.Name()]++
	}
	victim := 0
	for i, old := range s.all {
		if counts[old.login.Name()] > counts[s.all[victim].login.Name()] {
			victim = i
		}
	}
	s.all = slices.Delete(s.all, victim, victim+1)
}

// find returns the login of a session that has not ended, or nil.
func (s *sessions) find(token string, now time.Time) *server.Login {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.IndexFunc(s.all, hasToken(token)); i >= 0 && now.Before(s.all[i].ends) {
		return s.all[i].login
	}
	return nil
}

func (s *sessions) close(token string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = slices.DeleteFunc(s.all, hasToken(token))
}

func hasToken(token string) func(session) bool {
	digest := sha256.Sum256([]byte(token))
	return func(s session) bool { return subtle.ConstantTimeCompare(s.digest[:], digest[:]) == 1 }
}
