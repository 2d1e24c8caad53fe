package main

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// list prints one line for each field, so that a later version may add fields.
// It clears the fields that change with the clock. It runs no worker or relay,
// because they purge expired activity.
func list(ctx context.Context, pool *pgxpool.Pool) {
	listLetters(ctx, pool)
	listWaiting(ctx, pool)
	listActivity(ctx, pool)
	runSteps(ctx, pool, added.lists)

	jobs := get(repairs.Jobs(ctx, pool, dlqjobs.JobFilter{}))
	show("jobs", jobs)
	for _, job := range jobs {
		started, refused, err := repairs.Letters(ctx, pool, job.ID)
		must(err)
		fmt.Printf("job %d: started %v, refused %v\n", job.ID, started, refused)
	}
	show("decisions", get(audit.Store{}.List(ctx, pool, audit.Filter{})))
	show("version", get(dedup.Store{}.Version(ctx, pool, "ledger", "", []byte("versioned"))))
}

func listLetters(ctx context.Context, pool *pgxpool.Pool) {
	all := get(letters.List(ctx, pool, dlq.Filter{}))
	show("letters", len(all))
	for _, l := range all {
		show(fmt.Sprint("letter ", l.ID), get(letters.Load(ctx, pool, l.ID)))
		show(fmt.Sprint("edits ", l.ID), get(repairs.Edits(ctx, pool, l.ID)))
	}
	show("totals", get(letters.Totals(ctx, pool, dlq.Filter{})))

	groups := get(letters.Groups(ctx, pool, dlq.Filter{}))
	show("groups", len(groups.List))
	for _, group := range groups.List {
		group.PerMinute = 0
		show("group "+group.ID, group)
	}
}

func listWaiting(ctx context.Context, pool *pgxpool.Pool) {
	messages := get(stored.List(ctx, pool, inboxstore.Filter{}))
	show("messages", len(messages))
	for _, m := range messages {
		record := get(stored.LoadSeq(ctx, pool, m.Seq)).Record
		if record.State == inboxstore.StateDelayed {
			record.State = inboxstore.StateReady
		}
		show(fmt.Sprint("message ", m.Seq), record)
	}

	written := get(events.List(ctx, pool, outboxstore.Filter{}))
	show("events", len(written))
	for _, e := range written {
		show(fmt.Sprint("event ", e.Seq), get(events.Load(ctx, pool, e.ID)))
	}

	made := get(callstore.New("").List(ctx, pool, callstore.Filter{}))
	show("calls", len(made))
	for _, c := range made {
		call := get(callstore.New("").Load(ctx, pool, c.Ref))
		call.UnderWay = false
		show("call "+c.Message, call)
		show("call "+c.Message, call.Facts) // contents.txt has Entered and DoneByOperator as fields of the call
	}
}

func listActivity(ctx context.Context, pool *pgxpool.Pool) {
	var stories history.Store
	since := time.Unix(0, 0)
	processes := get(stories.Processes(ctx, pool, since))
	for i := range processes {
		processes[i].Alive = false
	}
	show("processes", processes)
	show("pauses", get(stories.Pauses(ctx, pool, since)))
	show("figures", get(stories.Figures(ctx, pool, since, time.Minute)))
	for _, id := range append([]string{"edit_handled", "replay_0", "order_resolved"}, added.stories...) {
		messages := get(stories.Find(ctx, pool, id)).Messages
		for i, m := range messages {
			messages[i].Steps = withCallsAtTheirStart(m.Steps, m.Calls)
		}
		show("story "+id, messages)
	}

	// Store.OutboxFigures sees only the last 31 days, so the samples are read with SQL.
	var samples string
	must(pool.QueryRow(ctx, `SELECT string_agg(aggregatetype || ' ' || waiting, ', ' ORDER BY minute, aggregatetype) FROM semel.activity_outbox`).Scan(&samples))
	show("outbox samples", samples)
}

// withCallsAtTheirStart returns the steps as contents.txt has them: one for each call, at the time when it began.
// A history has that step at the time of the call's last change.
func withCallsAtTheirStart(steps []history.Step, calls []history.Call) []history.Step {
	steps = slices.DeleteFunc(steps, func(s history.Step) bool { return s.Kind == history.CallBegan })
	for _, c := range calls {
		i := slices.IndexFunc(steps, func(s history.Step) bool {
			return s.Kind == history.Called && s.Detail == c.Step+": "+c.State && s.At.Equal(c.UpdatedAt)
		})
		steps[i].At = c.CreatedAt
	}
	slices.SortStableFunc(steps, func(a, b history.Step) int { return a.At.Compare(b.At) })
	return steps
}

func show[T any](name string, value T) {
	showValue(name, reflect.ValueOf(value))
}

func showValue(name string, v reflect.Value) {
	switch {
	case v.Type() == reflect.TypeFor[time.Time]():
		fmt.Printf("%s: %s\n", name, v.Interface().(time.Time).UTC().Format(time.RFC3339Nano))
	case v.Kind() == reflect.Pointer && v.IsNil(), v.Type() == reflect.TypeFor[[]byte]() && v.IsNil():
		fmt.Printf("%s: nil\n", name)
	case v.Kind() == reflect.Pointer:
		showValue(name, v.Elem())
	case v.Kind() == reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() {
				showValue(name+"."+field.Name, value)
			}
		}
	case v.Kind() == reflect.String, v.Type() == reflect.TypeFor[[]byte]():
		fmt.Printf("%s: %q\n", name, v)
	case v.Kind() == reflect.Slice:
		fmt.Printf("%s: %d\n", name, v.Len())
		for i := range v.Len() {
			showValue(fmt.Sprintf("%s[%d]", name, i), v.Index(i))
		}
	case v.Kind() == reflect.Map:
		keys := v.MapKeys()
		slices.SortFunc(keys, func(a, b reflect.Value) int { return cmp.Compare(a.String(), b.String()) })
		for _, key := range keys {
			showValue(name+"."+key.String(), v.MapIndex(key))
		}
	case v.Kind() == reflect.Array:
		fmt.Printf("%s: %x\n", name, v.Convert(reflect.TypeFor[[16]byte]()))
	case v.CanInt(): // without a String method, which a later version may add
		fmt.Printf("%s: %d\n", name, v.Int())
	default:
		fmt.Printf("%s: %v\n", name, v)
	}
}
