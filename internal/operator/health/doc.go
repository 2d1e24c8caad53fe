// Package health reads the state of an installation, and decides what needs a person. The
// command, the console and the metrics are views of that state, so they cannot disagree.
//
//	overview := health.Summarize(health.NewStore(schemaName).Read(ctx, pool))
//	for _, c := range overview.Concerns {
//		fmt.Println(c.Severity, c.Summary)
//	}
//
// [Store.Read] only reads. [Judge] and [Summarize] are pure functions, and all thresholds stand
// in judge.go. A part that cannot be read becomes a concern of the kind [Unreadable].
package health
