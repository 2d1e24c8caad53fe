package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"
)

// result is the outcome for one mutant.
type result struct {
	mutant mutant
	err    error // the joined errors of the mutant's proofs
}

func (r result) caught() bool { return r.err == nil }

// String returns the mutant's line of the report.
func (r result) String() string {
	var by []string
	for _, p := range r.mutant.proofs {
		if !slices.Contains(by, p.test) {
			by = append(by, p.test)
		}
	}
	return fmt.Sprintf("MUTANT %s caught=%t by=%s", r.mutant.name, r.caught(), strings.Join(by, ","))
}

// job is one run of one proof.
type job struct {
	name string
	do   func() error
	err  error
}

// prove runs every proof with its mutant, and once without.
func prove(ctx context.Context, b *builder, mutants []mutant, progress io.Writer) []result {
	var jobs []*job
	add := func(name string, do func() error) *job {
		j := &job{name: name, do: do}
		jobs = append(jobs, j)
		return j
	}
	needed := make([][]*job, len(mutants)) // the jobs that must succeed for each mutant
	baseline := map[string]*job{}
	for i, m := range mutants {
		for _, p := range m.proofs {
			if baseline[p.String()] == nil {
				baseline[p.String()] = add("without a mutant   "+p.String(), func() error { return p.passes(ctx, b) })
			}
			catching := add(fmt.Sprintf("%-18s %s", m.name, p), func() error { return p.catches(ctx, b, m) })
			needed[i] = append(needed[i], catching, baseline[p.String()])
		}
	}
	runAll(jobs, progress)

	results := make([]result, len(mutants))
	for i, m := range mutants {
		results[i].mutant = m
		for _, j := range needed[i] {
			results[i].err = errors.Join(results[i].err, j.err)
		}
	}
	return results
}

// runAll starts the jobs in order, with limited concurrency.
func runAll(jobs []*job, progress io.Writer) {
	var mu sync.Mutex // guards progress
	var group sync.WaitGroup
	slots := make(chan struct{}, parallel)
	for _, j := range jobs {
		slots <- struct{}{}
		group.Go(func() {
			defer func() { <-slots }()
			began := time.Now()
			j.err = j.do()
			verdict := "ok"
			if j.err != nil {
				verdict = j.err.Error()
			}
			mu.Lock()
			defer mu.Unlock()
			fmt.Fprintf(progress, "%5.1fs  %-90s %s\n", time.Since(began).Seconds(), j.name, verdict)
		})
	}
	group.Wait()
}
