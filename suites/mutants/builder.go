package main

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/semel-go/semel/internal/testkit/overlay"
)

// builder links the tests of a package once for each mutant, because linking takes
// longer than most proofs. It is safe for concurrent use.
type builder struct {
	root string                                    // of the repository, absolute
	dir  string                                    // for the binaries
	find func(name string) (overlay.Mutant, error) // returns the edits of a mutant

	mu     sync.Mutex // guards builds
	builds map[[2]string]func() (string, error)
}

// binary returns the test binary of pkg. The zero mutant builds the unchanged code.
func (b *builder) binary(ctx context.Context, pkg string, m mutant) (string, error) {
	key := [2]string{pkg, m.name}
	b.mu.Lock()
	if b.builds == nil {
		b.builds = map[[2]string]func() (string, error){}
	}
	if b.builds[key] == nil {
		binary := filepath.Join(b.dir, strconv.Itoa(len(b.builds))+".test")
		b.builds[key] = sync.OnceValues(func() (string, error) { return binary, b.build(ctx, pkg, m, binary) })
	}
	build := b.builds[key]
	b.mu.Unlock()
	return build()
}

func (b *builder) build(ctx context.Context, pkg string, m mutant, binary string) error {
	flag, err := b.overlayFlag(pkg, m)
	if err != nil {
		return err
	}
	args := []string{"test", "-c", "-vet=off", "-ldflags=-s -w", flag, "-o", binary}
	if m.name != "" {
		args = append(args, "-gcflags=-N -l -dwarf=false") // optimizing pkg takes longer than its proof
	}
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir = filepath.Join(b.root, pkg)        // which may belong to another module
	cmd.Env = append(cmd.Environ(), "GOGC=400") // the compiler trades memory for time
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build the tests of %s: %w\n%s", pkg, err, out)
	}
	return nil
}

func (b *builder) overlayFlag(pkg string, m mutant) (string, error) {
	if m.name == "" {
		return "-overlay=", nil
	}
	bug, err := b.find(m.name)
	if err != nil {
		return "", err
	}
	omissions, err := omitOtherTests(os.DirFS(b.root), pkg, m.proofs)
	if err != nil {
		return "", err
	}
	return slices.Concat(bug, omissions).Write(b.root, b.dir)
}

var testFunc = regexp.MustCompile(`\nfunc (Test\w+)\(t \*testing\.T\)`)

// omitOtherTests returns edits that rename the tests of pkg to "_", except the proofs.
// Each mutant recompiles the tests, and the compiler generates no code for such functions.
func omitOtherTests(module fs.FS, pkg string, proofs []proof) (edits overlay.Mutant, err error) {
	files, err := fs.Glob(module, path.Join(pkg, "*_test.go"))
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		text, err := fs.ReadFile(module, file)
		if err != nil {
			return nil, err
		}
		for _, m := range testFunc.FindAllStringSubmatch(string(text), -1) {
			if !slices.ContainsFunc(proofs, func(p proof) bool { return strings.HasPrefix(p.test+"/", m[1]+"/") }) {
				edits = append(edits, overlay.Edit{File: file, Old: m[0], New: "\nfunc _(t *testing.T)"})
			}
		}
	}
	return edits, nil
}
