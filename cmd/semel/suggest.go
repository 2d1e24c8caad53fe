package main

import (
	"slices"
	"strings"
)

// similarTo returns the subcommands that a user may have meant by the unknown name. It also looks one level
// deeper, so that "semel replay" suggests "semel dlq replay".
func (c command) similarTo(path, name string) (found []string) {
	name = strings.ToLower(name)
	for _, sub := range c.group {
		isPrefix := len(name) > 1 && strings.HasPrefix(sub.name, name)
		// Allow one typing error, and one more for every seven letters.
		if isPrefix || differsBy(name, sub.name, 1+len(sub.name)/7) {
			found = append(found, path+" "+sub.name)
		}
		if slices.ContainsFunc(sub.group, func(deeper command) bool { return deeper.name == name }) {
			found = append(found, path+" "+sub.name+" "+name)
		}
	}
	return found
}

// differsBy reports whether at most n typing errors lead from a to b: a letter that is added, missing, wrong or swapped.
func differsBy(a, b string, n int) bool {
	switch {
	case n < 0 || a == "" || b == "":
		return len(a)+len(b) <= n
	case a[0] == b[0]:
		return differsBy(a[1:], b[1:], n)
	case len(a) > 1 && len(b) > 1 && a[0] == b[1] && a[1] == b[0] && differsBy(a[2:], b[2:], n-1):
		return true
	}
	return differsBy(a[1:], b, n-1) || differsBy(a, b[1:], n-1) || differsBy(a[1:], b[1:], n-1)
}
