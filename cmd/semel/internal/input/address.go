package input

import (
	"os"
	"regexp"
	"strings"
)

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
