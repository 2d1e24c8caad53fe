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

// result is the outcome for one plant.
type result struct {
	plant plant
	err   error // the joined errors of the plant's proofs
}

func (r result) caught() bool { return r.err == nil }

// String returns the plant's line of the report.
func (r result) String() string {
	var by []string
	for _, p := range r.plant.proofs {
		if !slices.Contains(by, p.test) {
			by = append(by, p.test)
		}
	}
	return fmt.Sprintf("PLANT %s caught=%t by=%s", r.plant.name, r.caught(), strings.Join(by, ","))
}

// job is one run of one proof.
type job struct {
	name string
	do   func() error
	err  error
}

// prove runs every proof with its plant, and once without.
func prove(ctx context.Context, b *builder, plants []plant, progress io.Writer) []result {
	var jobs []*job
	add := func(name string, do func() error) *job {
		j := &job{name: name, do: do}
		jobs = append(jobs, j)
		return j
	}
	needed := make([][]*job, len(plants)) // the jobs that must succeed for each plant
	baseline := map[string]*job{}
	for i, pl := range plants {
		for _, p := range pl.proofs {
			if baseline[p.String()] == nil {
				baseline[p.String()] = add("without a plant    "+p.String(), func() error { return p.passes(ctx, b) })
			}
			catching := add(fmt.Sprintf("%-18s %s", pl.name, p), func() error { return p.catches(ctx, b, pl) })
			needed[i] = append(needed[i], catching, baseline[p.String()])
		}
	}
	runAll(jobs, progress)

	results := make([]result, len(plants))
	for i, pl := range plants {
		results[i].plant = pl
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
