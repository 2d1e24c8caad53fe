package main

import (
	"os"
	"os/user"

	"github.com/semel-go/semel/dlq"
)

func (c *invocation) byFlag() *string {
	return c.flags.String("by", "", "operator `name` to record with the decision (default your login and this host)")
}

// operatorName validates -by and returns the name to record with a decision.
func (c *invocation) operatorName(by string) (string, error) {
	if by == "" {
		return login(), nil
	}
	if dlq.CheckOwner(by) != nil {
		return "", c.usage("-by %.80q: a name is text without control characters, of at most %d bytes", by, dlq.MaxOwnerBytes)
	}
	return by, nil
}

// login returns user@host, or "" if the user is unknown or the name is invalid.
func login() string {
	name := os.Getenv("USER")
	if u, err := user.Current(); err == nil {
		name = u.Username
	}
	host, err := os.Hostname()
	if err == nil && name != "" {
		name += "@" + host
	}
	if dlq.CheckOwner(name) != nil {
		return ""
	}
	return name
}
