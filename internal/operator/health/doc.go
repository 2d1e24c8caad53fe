// Package health decides what needs a person. The console, semel check, semel doctor and the
// metrics all show its result, so they cannot disagree.
//
//	state := concern.NewStore(schemaName).Read(ctx, pool)
//	for _, c := range concern.Judge(state) {
//		fmt.Println(c.Severity, c.Summary)
//	}
//
// [Store.Read] only reads, and [Judge] is a pure function. All thresholds stand in judge.go.
// A part that cannot be read becomes a concern of the kind [Unreadable].
package health
