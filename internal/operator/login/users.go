package login

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"golang.org/x/crypto/bcrypt"
)

// These are the roles that a line in the file of users may have. With Act, a user may also see payloads and
// make decisions.
const (
	View = "view"
	Act  = "act"
)

const (
	// newCost is the bcrypt cost of the lines that [Line] makes.
	newCost = 11

	// maxCost keeps a check near one second. Each wrong password takes as long
	// as the file's most expensive hash.
	maxCost = 14

	// maxPassword is the number of bytes that bcrypt reads.
	maxPassword = 72
)

var (
	bcryptHash = regexp.MustCompile(`^\$2[aby]\$\d\d\$[./A-Za-z0-9]{53}$`)
	anyHash    = regexp.MustCompile(`:\$2[aby]\$`)
	comment    = regexp.MustCompile(`(^|\s)#.*`)
)

// user is one line of the file.
type user struct {
	name, hash string
	cost       int
	mayAct     bool
}

// users is the content of the file, by name.
type users map[string]user

// CheckUser returns an error if a line cannot have this name or this role.
func CheckUser(name, role string) error {
	switch {
	case role != View && role != Act:
		return fmt.Errorf("the role must be %s or %s", View, Act)
	case strings.Contains(name, ":"), comment.MatchString(name):
		return errors.New("a name must not contain a colon, or a word that begins with #")
	}
	return checkName(name)
}

// Line returns a line for the file of users, with a new hash of the password.
func Line(name, role, password string) (string, error) {
	if err := CheckUser(name, role); err != nil {
		return "", err
	}
	if password == "" || len(password) > maxPassword {
		return "", fmt.Errorf("the password must have 1 to %d bytes", maxPassword)
	}
	hash, err := bcrypt.GenerateFromPassword([]byte(password), newCost)
	if err != nil {
		return "", fmt.Errorf("hash the password: %w", err)
	}
	return name + ":" + string(hash) + ":" + role, nil
}

// RoleOf returns the role that the content of a file of users gives to name, and [View] for an unknown name.
func RoleOf(content, name string) string {
	all, _ := parseUsers(content) // an invalid line of another user does not matter
	if all[name].mayAct {
		return Act
	}
	return View
}

// parseUsers reads lines of the form name:hash:role. The last line of a name counts, so that an appended line
// changes a password. With an error, it still returns the users of the valid lines.
//
// Its errors quote nothing, because any part of a wrong line may be a hash or a password.
func parseUsers(content string) (users, error) {
	all := users{}
	var firstErr error
	lines := strings.NewReplacer("\r\n", "\n", "\r", "\n", "\ufeff", "").Replace(content)
	for i, line := range strings.Split(lines, "\n") {
		line = strings.TrimSpace(comment.ReplaceAllString(line, ""))
		if line == "" {
			continue
		}
		u, err := parseUser(line)
		if err == nil {
			all[u.name] = u
		} else if firstErr == nil {
			firstErr = fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	if len(all) == 0 && firstErr == nil {
		return nil, errors.New("it lists no users: add a line from semel passwd")
	}
	return all, firstErr
}

// parseUser reads one line. Without a role, as htpasswd writes it, the user only views.
func parseUser(line string) (user, error) {
	if !utf8.ValidString(line) {
		return user{}, errors.New("the text is not UTF-8: save it as UTF-8")
	}
	name, rest, ok := strings.Cut(line, ":")
	if !ok {
		return user{}, errors.New("expected name:hash:role")
	}
	hash, role, ok := strings.Cut(rest, ":")
	if !ok {
		role = View
	}
	if len(anyHash.FindAllString(line, 2)) > 1 {
		return user{}, errors.New("two users are on this line: add a line break before the second name")
	}
	name, hash, role = strings.TrimSpace(name), strings.TrimSpace(hash), strings.TrimSpace(role)
	if !bcryptHash.MatchString(hash) {
		return user{}, errors.New("the second field is not a bcrypt hash: make the line with semel passwd or htpasswd -B")
	}
	cost, err := bcrypt.Cost([]byte(hash))
	if err != nil || cost > maxCost {
		return user{}, fmt.Errorf("the bcrypt cost must be between %d and %d", bcrypt.MinCost, maxCost)
	}
	return user{name: name, hash: hash, cost: cost, mayAct: role == Act}, CheckUser(name, role)
}

// compareFunc is the type of [bcrypt.CompareHashAndPassword].
type compareFunc func(hash, password []byte) error

// check reports whether the password is that of the named user. It refuses an empty password, even if the
// file has the hash of one. Every failure takes the work of the most expensive hash, so its duration does not
// reveal whether the name exists.
func (all users) check(name, password string, compare compareFunc) bool {
	highest := bcrypt.MinCost
	for _, u := range all {
		highest = max(highest, u.cost)
	}
	u, known := all[name]
	if !known {
		u = user{hash: decoy(highest), cost: highest}
	}
	if compare([]byte(u.hash), []byte(password)) == nil && known && password != "" {
		return true
	}
	// The loop pads the work to that of one check at the highest cost. Each step of bcrypt's cost doubles the
	// work. For example, after a check at cost 10, decoys at the costs 10 and 11 make the total that of cost 12.
	for cost := u.cost; cost < highest; cost++ {
		_ = compare([]byte(decoy(cost)), []byte(password))
	}
	return false
}

// decoy returns a valid hash of no known password.
func decoy(cost int) string { return fmt.Sprintf("$2a$%02d$%s", cost, strings.Repeat(".", 53)) }
