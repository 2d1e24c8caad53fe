// Package overlay builds programs and tests with a mutant. A mutant is a known bug: texts
// that occur exactly once in their files, and their replacements. The go command reads
// the changed copies through -overlay, so the source tree stays unchanged.
package overlay

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Module is the module that the mutants change.
const Module = "github.com/semel-go/semel"

// Edit replaces Old with New in File, a Go file or an embedded file.
// File is relative to the root of the module.
type Edit struct{ File, Old, New string }

// Mutant is the edits of one bug, applied in order.
type Mutant []Edit

// Names returns the names of all mutants, sorted.
func Names() []string { return slices.Sorted(maps.Keys(mutants())) }

// Find returns the named mutant. The error for an unknown name lists the valid names.
func Find(name string) (Mutant, error) {
	p, ok := mutants()[name]
	if !ok {
		return nil, fmt.Errorf("unknown mutant %q: use one of %s", name, strings.Join(Names(), ", "))
	}
	return p, nil
}

// Flag is [Mutant.Write] for a named mutant of [Module].
// For an empty name it returns a flag that changes nothing.
func Flag(ctx context.Context, name, dir string) (string, error) {
	if name == "" {
		return "-overlay=", nil
	}
	p, err := Find(name)
	if err != nil {
		return "", err
	}
	root, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", Module).Output()
	if err != nil {
		return "", fmt.Errorf("locate module %s: %w", Module, err)
	}
	return p.Write(strings.TrimSpace(string(root)), dir)
}

// Write copies the changed files of the module at root into a new folder in dir, and
// returns the flag for the go command. Root must be absolute.
// It is an error if a text does not occur exactly once.
func (p Mutant) Write(root, dir string) (flag string, err error) {
	if dir, err = os.MkdirTemp(dir, "overlay-"); err != nil {
		return "", err
	}
	copies := map[string]string{}
	for i, e := range p {
		original := filepath.Join(root, e.File)
		source, edited := copies[original]
		if !edited {
			source = original
		}
		text, err := os.ReadFile(source)
		if err != nil {
			return "", err
		}
		if n := strings.Count(string(text), e.Old); n != 1 {
			return "", fmt.Errorf("mutate %s: %q occurs %d times, it must occur once", e.File, e.Old, n)
		}
		copies[original] = filepath.Join(dir, strconv.Itoa(i))
		if err := os.WriteFile(copies[original], []byte(strings.Replace(string(text), e.Old, e.New, 1)), 0o600); err != nil {
			return "", err
		}
	}
	index, err := json.Marshal(map[string]any{"Replace": copies})
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "overlay.json")
	return "-overlay=" + path, os.WriteFile(path, index, 0o600)
}
