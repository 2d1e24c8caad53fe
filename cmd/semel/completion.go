package main

import (
	"context"
	"embed"
	"flag"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/internal/tables/dlqstore"
)

// This file completes command lines in a shell. "semel completion SHELL" prints a small script. On each Tab,
// that script runs this program with completeRequest and the typed words, and [complete] prints the answer.

const completionNote = `To complete consumer names, the script queries the database specified by $DATABASE_URL, or by a
-database flag earlier on the command line. It makes no other connections. If the query fails or
takes more than a second, no names are suggested. Names that would have to be quoted in the shell
are never suggested.`

// completionScripts know no command and no flag. They ask the program, so they stay correct after an upgrade.
//
//go:embed completions
var completionScripts embed.FS

// completeRequest is the first argument with which the scripts run this program. Installed scripts depend on
// this word, and on the form of the answer.
const completeRequest = "__complete"

func completionCommands() []command {
	return []command{
		scriptCommand("bash", "~/.bashrc", `eval "$(semel completion bash)"`),
		scriptCommand("zsh", "~/.zshrc, after compinit", "source <(semel completion zsh)"),
		scriptCommand("fish", "~/.config/fish/config.fish", "semel completion fish | source"),
	}
}

// scriptCommand returns the command that prints a shell's script. Its help tells the user to add line to file.
func scriptCommand(shell, file, line string) command {
	return command{
		name: shell, summary: "Print the completion script for " + shell + ".",
		note: fmt.Sprintf("Add this line to %s:\n  %s\nThe script connects to the database only to read consumer names. It never connects to a broker.", file, line),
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
func complete(ctx context.Context, words []string, w io.Writer) {
	if len(words) == 0 {
		words = []string{""}
	}
	words, kept := rejoin(words)
	before, word := words[:len(words)-1], words[len(words)-1]
	kind, candidates := root().candidates(ctx, before, word)
	fmt.Fprintln(w, kind)
	for _, c := range candidates {
		if strings.HasPrefix(c.word, word) {
			fmt.Fprintf(w, "%s\t%s\n", strings.TrimPrefix(c.word, kept), output.OneLine(c.description, output.CellWidth))
		}
	}
}

// rejoin undoes the way in which bash splits -flag=value and URLs into several words.
// Bash replaces only the text after the last separator of a word. kept is the last word up to and including
// that separator, such as "-state=". The caller must remove it from each candidate.
func rejoin(parts []string) (words []string, kept string) {
	isBreak := func(part string) bool { return part != "" && strings.Trim(part, "=:@") == "" }
	for i, part := range parts {
		if i == 0 || !isBreak(part) && !isBreak(parts[i-1]) {
			words, kept = append(words, part), ""
			continue
		}
		last := &words[len(words)-1]
		kept = *last
		*last += part
		if isBreak(part) {
			kept = *last
		}
	}
	return words, kept
}

// candidates returns the words that the shell may offer for word, the word under the cursor. The parameter
// before holds the words between the name of c and that word.
func (c command) candidates(ctx context.Context, before []string, word string) (wordKind, []candidate) {
	switch {
	case c.group == nil:
		return c.lineCandidates(ctx, before, word)
	case len(before) == 0:
		var all []candidate
		for _, sub := range c.group {
			all = append(all, candidate{sub.name, sub.summary})
		}
		return plainWord, append(all, candidate{"help", "Show help for a command."})
	case before[0] == "help":
		return c.candidates(ctx, before[1:], word)
	}
	sub, err := c.find(c.name, before[0])
	if err != nil {
		return plainWord, nil
	}
	return sub.candidates(ctx, before[1:], word)
}

// lineCandidates completes a flag's value, an argument or a flag of a command that is not a group.
func (c command) lineCandidates(ctx context.Context, before []string, word string) (wordKind, []candidate) {
	in := c.declared()
	if name, _, joined := strings.Cut(word, "="); joined { // -flag=value
		if f := flagWithValue(in.flags, name); f != nil {
			return valueKind(f), plainCandidates(name+"=", flagValues(ctx, in, before, f))
		}
	}
	if last := len(before) - 1; last >= 0 { // -flag value
		if f := flagWithValue(in.flags, before[last]); f != nil {
			return valueKind(f), plainCandidates("", flagValues(ctx, in, before[:last], f))
		}
	}
	switch {
	case strings.HasPrefix(word, "-"): // a flag; see below
	case strings.HasPrefix(c.synopsis, " FILE"):
		return fileWord, nil
	case in.argumentIsConsumer:
		// consumerNames parses the line, so in.args then shows whether a consumer is already named.
		if names := consumerNames(ctx, in, before); len(names) > 0 && len(in.args) == 0 {
			return plainWord, plainCandidates("", names)
		}
	}
	if slices.Contains(before, "--") { // "--" announces an argument, so offer no flag
		return plainWord, nil
	}
	return plainWord, flagCandidates(in.flags, word)
}

// flagCandidates returns all flags, with as many dashes as word has.
func flagCandidates(flags *flag.FlagSet, word string) (all []candidate) {
	dashes := "-"
	if strings.HasPrefix(word, "--") {
		dashes = "--"
	}
	flags.VisitAll(func(f *flag.Flag) {
		_, usage := flag.UnquoteUsage(f)
		all = append(all, candidate{dashes + f.Name, usage})
	})
	return all
}

func plainCandidates(prefix string, values []string) (all []candidate) {
	for _, value := range values {
		all = append(all, candidate{word: prefix + value})
	}
	return all
}

// flagValues returns the values to offer for f. before is the command line up to that flag.
func flagValues(ctx context.Context, in *invocation, before []string, f *flag.Flag) []string {
	if f.Name == "consumer" {
		return consumerNames(ctx, in, before)
	}
	return in.offers[f.Name]
}

// namesTimeout is how long the Tab key may block a shell.
const namesTimeout = time.Second

// plainName matches a name that needs no quotes. Bash inserts a candidate as it is, and would
// later run a name such as $(command).
var plainName = regexp.MustCompile(`^[\pL\d_][\pL\d_./-]*$`)

// consumerNames reads the names of all consumers. It parses before, the words that are already typed, so that
// -database and -schema apply. It returns no names after any error, because an error message would disturb
// the line that the operator types.
func consumerNames(ctx context.Context, in *invocation, before []string) []string {
	if in.parse(before) != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, namesTimeout)
	defer cancel()
	conn, err := in.connect(ctx)
	if err != nil {
		return nil
	}
	defer func() { _ = conn.Close(ctx) }() // it has only read
	names, err := dlqstore.New(in.schema).Consumers(ctx, conn)
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(names, func(name string) bool { return !plainName.MatchString(name) })
}

// flagWithValue returns the flag that word names, or nil if there is none or it takes no value.
func flagWithValue(flags *flag.FlagSet, word string) *flag.Flag {
	f := flags.Lookup(strings.TrimLeft(word, "-"))
	if f == nil || !strings.HasPrefix(word, "-") || isSwitch(f) {
		return nil
	}
	return f
}

func isSwitch(f *flag.Flag) bool {
	value, ok := f.Value.(interface{ IsBoolFlag() bool })
	return ok && value.IsBoolFlag()
}

// valueKind reports whether the value of f is a file, a directory or a plain word. It goes by the word in
// back quotes in the flag's help text, which package flag uses as the name of the value.
func valueKind(f *flag.Flag) wordKind {
	switch name, _ := flag.UnquoteUsage(f); name {
	case "file", "path":
		return fileWord
	case "folder", "directory":
		return directoryWord
	}
	return plainWord
}
