package input

import (
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// This file reads the addresses of servers. An address is misread if a parser accepts it, but splits it
// otherwise than the operator meant, for example at a slash in the password. The command could then reach
// another server, and its error would print the password as the name of a host or a database.

// Address returns the value of a flag or, if that is not given, of an environment variable. from
// names the source for errors, which must never show the value.
func Address(flagName, flagValue, variable string) (value, from string) {
	if flagValue != "" {
		return Bare(flagValue), "-" + flagName
	}
	return Bare(os.Getenv(variable)), "$" + variable
}

// HasAddress reports whether a variable holds an address.
func HasAddress(variable string) bool { return Bare(os.Getenv(variable)) != "" }

// Bare removes the white space, byte order mark and quotes that env files and editors
// leave around a value.
func Bare(value string) string {
	value = strings.TrimSpace(strings.TrimPrefix(value, "\ufeff"))
	for _, quotes := range [...][2]string{{`"`, `"`}, {"'", "'"}, {"`", "`"}, {"“", "”"}, {"‘", "’"}} {
		inner, opens := strings.CutPrefix(value, quotes[0])
		inner, closes := strings.CutSuffix(inner, quotes[1])
		if opens && closes {
			return Bare(inner)
		}
	}
	return value
}

var (
	// hostName matches a name or an IP address, with or without a port.
	hostName = regexp.MustCompile(`^(?:[\pL\d_.-]*|\[[[:xdigit:]:.]+(?:%[\w.-]+)?\])(?::\d+)?$|^[[:xdigit:].]*:[[:xdigit:].]*:[[:xdigit:]:.]*(?:%[\w.-]+)?$`)

	// credentials matches a password or a URL with a user.
	credentials = regexp.MustCompile(`(?i)(?:password|pwd)\s*=|://.*@`)

	// restOfURL matches the end of a password with the host after it. A slash or a question
	// mark that is not escaped moves both into the path or the query.
	restOfURL = regexp.MustCompile(`@.*[/:]`)
)

// EscapeAdvice ends the error for an address that may hold a password.
const EscapeAdvice = "; in a URL, percent-encode the characters @ / ? # of a password"

// IsHost reports whether text is a name or an IP address, with or without a port.
func IsHost(text string) bool { return hostName.MatchString(text) }

// IsMisreadURL reports whether a parser would take a part of text for something else.
// A password can pass for a host, and a second URL or a comment for a path.
func IsMisreadURL(text string) bool {
	u, err := url.Parse(text)
	if err != nil {
		return false // the code that uses the URL reports this error
	}
	return !hostName.MatchString(u.Host) || strings.Contains(u.Fragment, "@") || credentials.MatchString(u.Path) || strings.Contains(text, " #")
}

// IsMisreadBrokerURL is stricter than IsMisreadURL, because a broker's path and query are simple. It also
// refuses a text without a scheme, and one whose path or query looks like the end of a password and a host.
func IsMisreadBrokerURL(text string) bool {
	_, afterScheme, isURL := strings.Cut(text, "://")
	hostEnd := strings.IndexAny(afterScheme, "/?")
	return !isURL || IsMisreadURL(text) || hostEnd >= 0 && restOfURL.MatchString(afterScheme[hostEnd:])
}

var (
	// settingName matches a text that can be the name of a PostgreSQL setting.
	settingName = regexp.MustCompile(`^[\pL_][\pL\d_.$]*$`)

	// foreignKeyword matches the keywords of other drivers, and those of PostgreSQL in the wrong case.
	foreignKeyword = regexp.MustCompile(`(?i)^(?:host|server|port|database|dbname|user|username|uid|password|pwd|driver|\w*url)$`)
)

// IsMisreadDatabase reports whether config was parsed from a text that is no PostgreSQL connection string,
// such as that of another driver. Package pgx takes any text with an equals sign for settings, and would send
// them to its default server.
func IsMisreadDatabase(config *pgconn.Config) bool {
	for name, value := range config.RuntimeParams {
		if !settingName.MatchString(name) || foreignKeyword.MatchString(name) || credentials.MatchString(value) {
			return true
		}
	}
	hosts := []string{config.Host}
	for _, fallback := range config.Fallbacks {
		hosts = append(hosts, fallback.Host)
	}
	return slices.ContainsFunc(hosts, isMisreadHost) || credentials.MatchString(config.User) ||
		credentials.MatchString(config.Database) || restOfURL.MatchString(config.Database)
}

func isMisreadHost(host string) bool {
	if network, _ := pgconn.NetworkAddress(host, 0); network == "unix" { // the host is a socket's directory
		return credentials.MatchString(host)
	}
	return !hostName.MatchString(host)
}

// Names splits a comma-separated flag value. Names may contain spaces.
func Names(text string) []string {
	var names []string
	for name := range strings.SplitSeq(text, ",") {
		name = strings.TrimSpace(name)
		if name != "" {
			names = append(names, name)
		}
	}
	return names
}

// Masked truncates an argument that could contain a password, for use in
// errors.
func Masked(argument string) string {
	if found := beforeSecret.FindString(argument); found != "" {
		return found + "..."
	}
	return argument
}

// beforeSecret matches a text up to the first place where a password may follow.
var beforeSecret = regexp.MustCompile(`(?is)^.*?(?:://|password|pwd=)`)
