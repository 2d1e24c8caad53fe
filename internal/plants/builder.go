package main

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
)

// builder links the tests of a package once for each plant, because linking takes
// longer than most proofs. It is safe for concurrent use.
type builder struct {
	root    string                             // of the module
	dir     string                             // for the binaries
	overlay func(plant string) (string, error) // returns the flag for the go command

	mu     sync.Mutex // guards builds
	builds map[[2]string]func() (string, error)
}

// binary returns the test binary of pkg. An empty plant builds the unchanged code.
func (b *builder) binary(ctx context.Context, pkg, plant string) (string, error) {
	key := [2]string{pkg, plant}
	b.mu.Lock()
	if b.builds == nil {
		b.builds = map[[2]string]func() (string, error){}
	}
	if b.builds[key] == nil {
		path := filepath.Join(b.dir, strconv.Itoa(len(b.builds))+".test")
		b.builds[key] = sync.OnceValues(func() (string, error) { return path, b.build(ctx, pkg, plant, path) })
	}
	build := b.builds[key]
	b.mu.Unlock()
	return build()
}

func (b *builder) build(ctx context.Context, pkg, plant, path string) error {
	flag, err := b.overlay(plant)
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "go", "test", "-c", "-vet=off", "-ldflags=-s -w", flag, "-o", path, pkg)
	cmd.Dir = b.root
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build the tests of %s: %w\n%s", pkg, err, out)
	}
	return nil
}
