package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The examples are only parsed, because some name servers.
func TestHelp_EachPageHasValidExamples(t *testing.T) {
	t.Parallel()

	var visit func(path string, c command)
	visit = func(path string, c command) {
		var help strings.Builder
		c.help(path, &help)
		require.Contains(t, help.String(), "\nExamples:\n  "+path)
		for _, sub := range c.group {
			visit(path+" "+sub.name, sub)
		}
	}
	visit("semel", root())

	for line := range strings.Lines(examples) {
		c, words := root(), strings.Fields(line)[1:]
		for ; c.group != nil; words = words[1:] {
			var err error
			c, err = c.find("semel", words[0])
			require.NoError(t, err, line)
		}
		require.NoError(t, c.declared().parse(words), line)
	}
}
