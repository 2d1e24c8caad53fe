package login

import (
	"crypto/rand"
	"crypto/sha256"
	"maps"
	"sync"
	"time"
)

const (
	// sessionLife covers one work shift. Requests do not extend a session, because an open page reloads itself,
	// and so would keep it alive for ever.
	sessionLife = 12 * time.Hour

	// maxSessions bounds the sessions of one user, and so the memory.
	maxSessions = 20
)

// sessions are kept in memory. A sign-out therefore really ends a session, and
// the console needs no secret and no right to write to the database.
type sessions struct {
	// mu guards open and started.
	mu sync.Mutex

	// open has hashes as keys, so that the duration of a lookup reveals no token.
	open map[digest]session

	// started counts the sign-ins. It orders sessions that have the same time.
	started int
}

type digest [sha256.Size]byte

func digestOf(text string) digest { return sha256.Sum256([]byte(text)) }

type session struct {
	user   user
	number int // the value of sessions.started at its sign-in
	ends   time.Time
}

// start returns the token of a new session. At the limit, the user's oldest session ends.
func (s *sessions) start(u user) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	count, oldest := 0, digest{}
	for key, other := range s.open {
		if other.user.name != u.name {
			continue
		}
		if count == 0 || other.number < s.open[oldest].number {
			oldest = key
		}
		count++
	}
	if count >= maxSessions {
		delete(s.open, oldest)
	}
	token := rand.Text()
	s.started++
	s.open[digestOf(token)] = session{user: u, number: s.started, ends: time.Now().Add(sessionLife)}
	return token
}

// find returns the user of a running session, with the password hash and the role that the user had at the
// sign-in.
func (s *sessions) find(token string) (user, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	found, ok := s.open[digestOf(token)]
	return found.user, ok && time.Now().Before(found.ends)
}

func (s *sessions) end(token string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.open, digestOf(token))
}

// keepOnly ends the sessions of users who were removed or have a new password. The sessions stay ended
// even if that edit of the file of users is undone.
func (s *sessions) keepOnly(all users) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.open, func(_ digest, old session) bool { return all[old.user.name].hash != old.user.hash })
}
