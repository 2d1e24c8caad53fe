package main

import (
	"context"
	"embed"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/semel-go/semel/cmd/semel/internal/output"
)

// completionScripts know no command and no flag. They ask the program, so they stay correct after an upgrade.
//
//go:embed completions
var completionScripts embed.FS

// completeRequest is the first argument with which the scripts ask. Installed scripts depend on it, and on the answer's form.
const completeRequest = "__complete"

func completionCommands() []command {
	return []command{
		scriptCommand("bash", "~/.bashrc", `eval "$(semel completion bash)"`),
		scriptCommand("zsh", "~/.zshrc, after compinit", "source <(semel completion zsh)"),
		scriptCommand("fish", "~/.config/fish/config.fish", "semel completion fish | source"),
	}
}

func scriptCommand(shell, file, line string) command {
	return command{
		name: shell, summary: "Print the completion script for " + shell + ".",
		note: fmt.Sprintf("Add this line to %s:\n  %s\nCompletion never connects to a database or a broker.", file, line),
		declare: func(c *invocation) runFunc {
			return func(context.Context) error {
				script, err := completionScripts.ReadFile("completions/semel." + shell)
				if err != nil {
					return err
				}
				_, err = c.stdout.Write(script)
				return err
			}
		},
	}
}

// wordKind says what the word under the cursor is. The shell itself finds files and directories.
type wordKind string

const (
	plainWord     wordKind = "word"
	fileWord      wordKind = "file"
	directoryWord wordKind = "directory"
)

// candidate is a word that the shell may offer.
type candidate struct{ word, description string }

// complete prints the kind of the last word, and then one line for each candidate that begins with that word.
func complete(words []string, w io.Writer) {
	if len(words) == 0 {
		words = []string{""}
	}
	before, word := words[:len(words)-1], words[len(words)-1]
	kind, candidates := root().candidates(before, word)
	fmt.Fprintln(w, kind)
	for _, c := range candidates {
		if strings.HasPrefix(c.word, word) {
			fmt.Fprintf(w, "%s\t%s\n", c.word, output.OneLine(c.description, output.CellWidth))
		}
	}
}

// candidates returns the words that may follow before, which is the command line after the name of c.
func (c command) candidates(before []string, word string) (wordKind, []candidate) {
	switch {
	case c.group == nil:
		return c.flagCandidates(before, word)
	case len(before) == 0:
		var all []candidate
		for _, sub := range c.group {
			all = append(all, candidate{sub.name, sub.summary})
		}
		return plainWord, append(all, candidate{"help", "Show the help of a command."})
	case before[0] == "help":
		return c.candidates(before[1:], word)
	}
	sub, err := c.find(c.name, before[0])
	if err != nil {
		return plainWord, nil
	}
	return sub.candidates(before[1:], word)
}

func (c command) flagCandidates(before []string, word string) (wordKind, []candidate) {
	flags := c.flags()
	if f := flagOfValue(flags, before, word); f != nil {
		return valueKind(f), nil
	}
	if strings.HasPrefix(c.synopsis, " FILE") && !strings.HasPrefix(word, "-") {
		return fileWord, nil
	}
	if slices.Contains(before, "--") {
		return plainWord, nil
	}
	dashes := "-"
	if strings.HasPrefix(word, "--") {
		dashes = "--"
	}
	var all []candidate
	flags.VisitAll(func(f *flag.Flag) {
		_, usage := flag.UnquoteUsage(f)
		all = append(all, candidate{dashes + f.Name, usage})
	})
	return plainWord, all
}

// flagOfValue returns the flag whose value is word, or nil.
func flagOfValue(flags *flag.FlagSet, before []string, word string) *flag.Flag {
	name, _, joined := strings.Cut(word, "=")
	if !joined || !strings.HasPrefix(word, "-") {
		// Bash passes the sign in -flag=value as a word of its own.
		before = slices.DeleteFunc(slices.Clone(before), func(w string) bool { return w == "=" })
		if len(before) == 0 {
			return nil
		}
		name = before[len(before)-1]
	}
	f := flags.Lookup(strings.TrimLeft(name, "-"))
	if f == nil || !strings.HasPrefix(name, "-") || isSwitch(f) {
		return nil
	}
	return f
}

func isSwitch(f *flag.Flag) bool {
	value, ok := f.Value.(interface{ IsBoolFlag() bool })
	return ok && value.IsBoolFlag()
}

// valueKind reads the kind from the word that the flag's help text has in back quotes.
func valueKind(f *flag.Flag) wordKind {
	switch name, _ := flag.UnquoteUsage(f); name {
	case "file", "path":
		return fileWord
	case "folder", "directory":
		return directoryWord
	}
	return plainWord
}
