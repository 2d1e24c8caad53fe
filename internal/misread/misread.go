// Package misread recognises the address of a server that a parser accepts, but splits otherwise than its
// author meant, for example at a slash in the password. A client would then reach another server, and its
// errors would show the password as the name of a host, a virtual host or a database.
package misread

import (
	"errors"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// Advice ends the error for an address that may hold a password.
const Advice = "; in a URL, percent-encode the characters @ / ? # of a password"

var (
	// hostName matches a name or an IP address, with or without a port.
	hostName = regexp.MustCompile(`^(?:[\pL\pM\d_.-]*|\[[[:xdigit:]:.]+(?:%[\w.-]+)?\])(?::\d+)?$|^[[:xdigit:].]*:[[:xdigit:].]*:[[:xdigit:]:.]*(?:%[\w.-]+)?$`)

	// credentials matches a password or a URL with a user. urlWithUser matches only the latter.
	credentials = regexp.MustCompile(`(?i)(?:password|pwd)\s*=|://.*@`)
	urlWithUser = regexp.MustCompile(`://.*@`)

	// restOfURL matches the end of a password with the host after it. A slash or a question
	// mark that is not escaped moves both into the path or the query.
	restOfURL = regexp.MustCompile(`@.*[/:]`)

	// fileParameter matches a parameter of an AMQP URL that names a file for TLS. Such a path may have
	// an @, as in systemd's /run/credentials/shop@1.service/key.pem.
	fileParameter = regexp.MustCompile(`[?&](?:cacert|cert|key)file=[^&]*`)
)

// Host reports whether text is neither a name nor an IP address, with or without a port.
func Host(text string) bool { return !hostName.MatchString(text) }

// URL reports whether a parser would take a part of text for something else.
// A password can pass for a host, and a second URL or a comment for a path.
func URL(text string) bool {
	u, err := url.Parse(text)
	if err != nil {
		return false // the code that uses the URL reports this error
	}
	host := u.Host
	if !strings.Contains(afterHost(text), "@") {
		host = strings.TrimSuffix(host, ":") // an empty port means the default, and no password follows
	}
	return Host(host) || strings.Contains(u.Fragment, "@") || urlWithUser.MatchString(u.EscapedPath()) || strings.Contains(text, " #")
}

// BrokerURL is stricter than [URL], because a broker's path and query are simple. It also
// reports a text without a scheme, and one whose path or query looks like the end of a password and a host.
func BrokerURL(text string) bool {
	if !strings.Contains(text, "://") || URL(text) {
		return true
	}
	rest := fileParameter.ReplaceAllString(afterHost(text), "")
	u, err := url.Parse(text)
	if err != nil {
		return restOfURL.MatchString(rest)
	}
	hasLostItsUser := u.User == nil && strings.Contains(rest, "@")
	return hasLostItsUser || restOfURL.MatchString(rest) || credentials.MatchString(u.Path)
}

// afterHost returns the path of a URL and all that follows it, as they are written.
func afterHost(text string) string {
	_, afterScheme, _ := strings.Cut(text, "://")
	if i := strings.IndexAny(afterScheme, "/?"); i >= 0 {
		return afterScheme[i:]
	}
	return ""
}

// splitPassword matches a PostgreSQL URL whose host or path has the end of a password. Like libpq, pgx ends
// the password at its first @, and finds no password if a slash comes before that. The last alternative
// matches a password that begins with a slash.
var splitPassword = regexp.MustCompile(`^postgres(?:ql)?://(?:[^/@]*@[^/?]*@|(?:[^/@]*@)?[^/?]*/[^?]*@[^?]*[/:]|[^/@]*:/[^?]*@)`)

// CheckPool returns an error if pgx has misread the password in the connection string of a user's pool. It is
// more lenient than [Database], because the pool's own dialer may accept any text as a host.
func CheckPool(connString string) error {
	if splitPassword.MatchString(connString) {
		return errors.New("the pool's URL seems to have a part of its password in its host or its database" + Advice)
	}
	return nil
}

var (
	// settingName matches a text that can be the name of a PostgreSQL setting.
	settingName = regexp.MustCompile(`^[\pL_][\pL\d_.$]*$`)

	// foreignKeyword matches the keywords of other drivers, and those of PostgreSQL in the wrong case.
	foreignKeyword = regexp.MustCompile(`(?i)^(?:host|server|port|database|dbname|user|username|uid|password|pwd|driver|\w*url)$`)
)

// Database reports whether config was parsed from a text that is no PostgreSQL connection string,
// such as that of another driver. Package pgx takes any text with an equals sign for settings, and would send
// them to its default server.
func Database(config *pgconn.Config) bool {
	for name, value := range config.RuntimeParams {
		if !settingName.MatchString(name) || foreignKeyword.MatchString(name) || credentials.MatchString(value) {
			return true
		}
	}
	hosts := []string{config.Host}
	for _, fallback := range config.Fallbacks {
		hosts = append(hosts, fallback.Host)
	}
	return slices.ContainsFunc(hosts, databaseHost) || credentials.MatchString(config.User) ||
		credentials.MatchString(config.Database) || restOfURL.MatchString(config.Database)
}

func databaseHost(host string) bool {
	if network, _ := pgconn.NetworkAddress(host, 0); network == "unix" { // the host is a socket's directory
		return credentials.MatchString(host)
	}
	return Host(host)
}
