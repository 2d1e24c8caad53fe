package httpbreaker

import (
	"context"
	"maps"
	"strings"
	"sync"
	"time"
)

// A 401 has two meanings: the provider has revoked the token, or it forbids this one request. Only a resend with a
// new token tells them apart for certain. But providers limit logins too, so a session allows one in each loginGap.
//
// A refused request therefore waits for the next login, while the others keep the token. If many requests are
// forbidden, they would soon occupy all workers. So the wait also ends when the token is cleared: the provider has
// accepted it for a request that began after the 401. That shortcut applies only to a token that is younger than
// loginGap. An older one may lack a permission that a new one would have, or the other request may need no token.
//
// Forbidden requests must not wait for long while the others pass. They would gather, be refused in a row, and open
// the breaker. So the shortcut also applies while the login limits its rate, and a failed login drops the token.

// loginGap is the least time between the end of a login and the start of the next one. A token is used for that
// time even if it is not valid, because x/oauth2 calls a token invalid 10 s before it expires.
const loginGap = time.Second

// sessions holds the sessions of one dependency. Only the dependency that the names beyond MaxBreakers share has
// more than one. The zero value is ready, and safe for concurrent use.
type sessions struct {
	mu     sync.Mutex // guards byName
	byName map[string]*session
}

// of returns the session of name, and creates it if necessary.
func (ss *sessions) of(name string, cfg *Config) *session {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if s := ss.byName[name]; s != nil {
		return s
	}
	if ss.byName == nil {
		ss.byName = make(map[string]*session)
	}
	if len(ss.byName) >= cfg.MaxBreakers {
		maps.DeleteFunc(ss.byName, func(_ string, s *session) bool { return s.mayLogIn() })
	}
	name = strings.Clone(name) // it may be part of a request, whose memory the caller reuses
	s := &session{name: name, limit: cfg.newRateLimit(name)}
	ss.byName[name] = s
	return s
}

// dropTokens makes the next request of each name log in.
func (ss *sessions) dropTokens() {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for _, s := range ss.byName {
		s.dropToken()
	}
}

// areAtRest reports whether new sessions could replace these without logging in too early.
func (ss *sessions) areAtRest() bool {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for _, s := range ss.byName {
		if !s.mayLogIn() {
			return false
		}
	}
	return true
}

// session holds the token of one name, and spaces its logins. It is safe for concurrent use.
type session struct {
	name string

	// limit judges the 429s of the login. It holds back no request.
	limit *rateLimit

	mu sync.Mutex // guards the fields below, and the counts of its logins

	// current is the login whose token is in use, and latest the one that has begun last. Both may be nil.
	current, latest *login

	// changed is closed when a login ends, or the current token is cleared. It is nil until a request waits.
	changed chan struct{}
}

// refusal is a 401 to the token of a login. number counts the refusals of that token, from 1.
type refusal struct {
	login  *login
	number int
}

// await returns the login whose token a request must send. For a resend, after is the refusal of the first request,
// and otherwise zero. Its error is a [loginWaitError] if the request has too little time for the next login.
func (s *session) await(ctx context.Context, t *Transport, after refusal) (*login, error) {
	giveUp := time.Now().Add(longestSleep(ctx))
	for {
		l, changed := s.offer(&after)
		if l != nil && (l.isNew() || l.token.Valid()) {
			return l, nil
		}
		l, isRunning := s.logInIfDue(t)
		if isRunning {
			if err := l.wait(ctx); err != nil {
				return nil, err
			}
			if l.err == nil {
				return l, nil
			}
		}
		isHopeless := l.isLimited && l.nextAt.After(giveUp) && after.login == nil // a refused token may still be cleared
		switch {
		case l.err != nil && !l.isLimited: // the failure stands until the next login is due
			return nil, l.err
		case isHopeless, !time.Now().Before(giveUp):
			return nil, &loginWaitError{left: time.Until(l.nextAt), reason: l.err}
		}
		select {
		case <-changed:
		case <-time.After(min(time.Until(l.nextAt), time.Until(giveUp))):
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// offer returns the current login, or nil if there is none or a resend must not use it. changed is closed when
// that may be different.
//
// If a newer token has replaced the refused one, the provider may have refused that one too. offer then sets
// *after to its latest refusal, so that the request does not waste its only resend.
func (s *session) offer(after *refusal) (_ *login, changed <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	l := s.current
	if l == nil || after.login == nil {
		return l, s.changed
	}
	isNewer := after.login != l
	if isNewer {
		*after = refusal{l, l.refusals}
	}
	if l.cleared >= after.number && (isNewer || l.isNew() || s.isLimited()) {
		return l, s.changed
	}
	return nil, s.changed
}

// logInIfDue starts a login if one is allowed, and returns the latest one.
func (s *session) logInIfDue(t *Transport) (_ *login, isRunning bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isDue() {
		s.latest = &login{session: s, done: make(chan struct{}), err: errNoToken}
		go s.latest.run(t)
	}
	return s.latest, !s.latest.isDone()
}

func (s *session) mayLogIn() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.isDue()
}

// isDue is [session.mayLogIn] for a caller that holds mu.
func (s *session) isDue() bool {
	return s.latest == nil || s.latest.isDone() && !time.Now().Before(s.latest.nextAt)
}

// isLimited reports whether a rate limit holds back the next login. It is called with mu held.
func (s *session) isLimited() bool {
	return s.latest.isDone() && s.latest.isLimited && !s.isDue()
}

// finish ends l. The earlier token stays in use only if l has met a rate limit.
func (s *session) finish(l *login) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case l.err == nil:
		s.current = l
	case !l.isLimited:
		s.current = nil
	}
	s.announce()
	close(l.done)
}

func (s *session) dropToken() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.current = nil
}

// announce wakes the requests that wait. It is called with mu held.
func (s *session) announce() {
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}

// tokenUse is one request with the token of a login.
type tokenUse struct {
	login *login

	// earlierRefusals counts the refusals of the token before the request began.
	earlierRefusals int
}

// use must be called directly before a request with the token of l is sent.
func (l *login) use() tokenUse {
	l.session.mu.Lock()
	defer l.session.mu.Unlock()
	return tokenUse{l, l.refusals}
}

// noteStatus records the status of the response. A success clears the token of all earlier refusals.
func (u tokenUse) noteStatus(status int) {
	if u.login == nil || !isSuccess(status) {
		return
	}
	l := u.login
	l.session.mu.Lock()
	defer l.session.mu.Unlock()
	l.hasWorked = true
	if u.earlierRefusals > l.cleared {
		l.cleared = u.earlierRefusals
		l.session.announce()
	}
}

// refuse records a 401. hasWorked reports whether any request with that token has succeeded.
func (l *login) refuse() (_ refusal, hasWorked bool) {
	l.session.mu.Lock()
	defer l.session.mu.Unlock()
	l.refusals++
	return refusal{l, l.refusals}, l.hasWorked
}

// isCleared reports whether a later request has succeeded with the same token. It is false for the zero value.
func (r refusal) isCleared() bool {
	if r.login == nil {
		return false
	}
	r.login.session.mu.Lock()
	defer r.login.session.mu.Unlock()
	return r.login.cleared >= r.number
}
