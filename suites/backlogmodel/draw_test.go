package backlogmodel_test

import (
	"math/rand/v2"
	"net/http"
)

// draw returns the history of a seed. After a change, repeat the checks in harnesses.md.
func draw(seed uint64) history {
	r := rand.New(rand.NewPCG(seed, 0))
	h := history{
		Replicas:  oneOf(r, 1, 2, 3),
		Workers:   oneOf(r, 4, 8),
		MaxBatch:  oneOf(r, 1, 1, 50),
		Window:    oneOf(r, 128, 1000), // above Keys, so that both sides reach every key
		SendsMail: oneOf(r, false, true),
		Client:    oneOf(r, wraps, wraps, wraps, wraps, flattens, repeats),
		Keys:      oneOf(r, 10, 30, 100),
		Accounts:  oneOf(r, 1, 2, 10),
		// 429 and 500 have rules of their own, so they are drawn more often.
		Status: oneOf(r, http.StatusTooManyRequests, http.StatusTooManyRequests, http.StatusTooManyRequests,
			http.StatusInternalServerError, http.StatusInternalServerError, http.StatusInternalServerError,
			http.StatusServiceUnavailable, http.StatusUnauthorized, silence),
		Backlog:       oneOf(r, 0, 100, 200),
		LateBacklog:   oneOf(r, 0, 600),
		PerRound:      oneOf(r, 5, 10),
		EpisodeRounds: oneOf(r, 4, 10, 20),
		LaterRounds:   15,
	}
	h.Partitions = oneOf(r, 1, h.Replicas)
	h.Troubled = oneOf(r, 1, (h.Accounts+1)/2, h.Accounts)
	h.Prepared = h.MaxBatch == 1 && oneOf(r, false, true, true, true) // prepared messages join no batch
	// Without a status, the ledger can wait for a call's lease, which outlasts the history.
	h.Ledger = h.Prepared && h.Client == wraps && h.Status != silence && oneOf(r, false, true, true, true)
	// In every eighth seed, a spare replica repeats calls that got a 500. By chance, only one seed in 50 would.
	if seed%8 == 0 {
		h.Replicas, h.Partitions = max(h.Replicas, 2), 1
		h.MaxBatch, h.Client, h.Prepared, h.Ledger = 1, wraps, true, true
		h.Status, h.EpisodeRounds = http.StatusInternalServerError, 30
	}
	return h
}

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }
