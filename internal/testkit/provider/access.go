package provider

import (
	"fmt"
	"net/http"
	"strings"
	"time"
)

// Access configures the login and the rate limit of a provider. Both survive a restart. The zero
// value has neither.
type Access struct {
	// TokenUses, if set, makes calls and queries need a token from POST /token. The provider revokes
	// each token without notice, after so many requests.
	TokenUses int

	// MaxRate, if set, is the number of calls and queries that the provider accepts in any second.
	MaxRate int
}

// Token is the response to a login. It implements the Token of package httpbreaker.
type Token struct {
	Value string `json:"access_token"`
}

// Valid is always true, because the provider does not announce a revocation.
func (Token) Valid() bool { return true }

// SetAuthHeader adds the token to req.
func (t Token) SetAuthHeader(req *http.Request) { req.Header.Set("Authorization", "Bearer "+t.Value) }

// admission holds the state of [Access]. It is not safe for concurrent use.
type admission struct {
	Access

	// uses counts the accepted requests of each token.
	uses map[string]int

	// recent holds the arrival times of the last MaxRate accepted requests.
	recent []time.Time
}

// refusal returns the fault of a request that must be refused, or "".
func (a *admission) refusal(e Entry) Fault {
	uses, isKnown := a.uses[e.Token]
	switch {
	case a.TokenUses > 0 && (!isKnown || uses >= a.TokenUses):
		return Unauthorized
	case a.MaxRate > 0 && len(a.recent) == a.MaxRate && e.arrival().Sub(a.recent[0]) < time.Second:
		return RateLimited
	}
	return ""
}

func (a *admission) apply(e Entry) {
	switch {
	case e.Kind == LoggedIn:
		a.uses[e.Token] = 0
	case e.Kind != Called && e.Kind != Asked, e.Fault == Unauthorized, e.Fault == RateLimited:
	default:
		if e.Token != "" {
			a.uses[e.Token]++
		}
		a.recent = append(a.recent, e.arrival())
		a.recent = a.recent[max(len(a.recent)-a.MaxRate, 0):]
	}
}

// tokenOf returns the token in an Authorization header, or "" if the provider has no login.
func (a *admission) tokenOf(authorization string) string {
	if a.TokenUses == 0 {
		return ""
	}
	return strings.TrimPrefix(authorization, "Bearer ")
}

// logIn issues a new token.
func (p *Provider) logIn(w http.ResponseWriter, _ *http.Request) {
	p.mu.Lock()
	token := Token{Value: fmt.Sprintf("token-%06d", len(p.admission.uses)+1)}
	err := p.record(Entry{Kind: LoggedIn, Token: token.Value, At: time.Now()})
	p.mu.Unlock()
	if err != nil {
		refuse(w, http.StatusInternalServerError, "ledger")
		return
	}
	answer(w, http.StatusOK, token)
}
