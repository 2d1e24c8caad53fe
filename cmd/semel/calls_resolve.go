package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/input"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/tables/callstore"
)

// A call has an unknown outcome if Semel cannot tell whether the provider has executed it. The operator asks
// the provider, and records the answer, a resolution, with semel calls resolve.

const resolveNote = `First, check with the provider whether it executed the call. Then pass one of these flags:

  -done      The provider executed the call. If you pass a file to -result, the handler receives
             its contents as the call's result. Otherwise, the call keeps its stored result, if
             it has one.
  -not-done  The provider did not execute the call, and never will. Semel repeats the call with a
             new idempotency key.
  -retry     Semel repeats the call with the same idempotency key. Use this flag if the provider
             detects duplicates, or if executing the call twice is harmless.

After you resolve the call, replay the dead letter to resume processing the message. With
-not-done or -retry, the provider might perform the operation twice. The preview warns you about
this risk, and you accept it by passing -yes.

If an operator chose the wrong flag or supplied the wrong result, resolve the call again. You
cannot do this while the message is being handled, or after Semel has acted on the earlier
resolution in any of these ways:

  - By sending the request again.
  - By making a later call for the same message.
  - By committing the handler's transaction for the message.

You cannot overwrite a result that came from the provider. However, a stored result might have
come from somewhere else, such as a proxy. You can reject that result with -not-from-provider, as
long as the message is an open dead letter. The preview shows the stored result so that you can
check it. Rejecting the result changes the call's outcome to unknown. Semel keeps the rejected
result until a new one is stored.

By default, the -result file must contain UTF-8 text with no control characters other than tab, CR
and LF. The command strips any byte order mark and one trailing line break. To pass the file to
the handler byte for byte, add -exact. This flag is required if the file is empty or is not text.

Use -group to resolve all calls with an unknown outcome in a dead letter error group, up to 1,000
calls at a time. First, run the command without -yes. The preview ends with a longer -group value
that identifies exactly the calls it listed. Then run the command again with that value and -yes.
This prevents you from resolving calls that were added to the group after the preview.`

// maxResultFile is the maximum size of a result, in bytes.
const maxResultFile = 1 << 20

func callsResolve(c *invocation) runFunc {
	c.needsDatabase()
	c.takesArguments()
	consumer := c.flags.String("consumer", "", "`name` of the consumer that made the calls")
	var group callGroup
	c.flags.Var(&group, "group", "resolve the calls with an unknown outcome for all dead letters in this error `group`; see \"semel dlq groups\"")
	step := c.flags.String("step", "", "resolve only the call with this `step` name; required if a message has several calls")
	done := c.flags.Bool("done", false, "record that the provider executed the call")
	notDone := c.flags.Bool("not-done", false, "record that the provider did not execute the call and never will")
	retry := c.flags.Bool("retry", false, "repeat the call with the same idempotency key")
	rejected := c.flags.Bool("not-from-provider", false, "reject a stored result that did not come from the provider, and mark the outcome as unknown")
	file := c.flags.String("result", "", "with -done: read the result from this `file`; use - for standard input")
	exact := c.flags.Bool("exact", false, "with -result: use the file's bytes unchanged, even if the file is empty or is not text")
	by := c.byFlag()
	confirmed := c.confirmFlags("calls")
	return func(ctx context.Context) error {
		messages, byGroup := c.args, group.letters.Group != ""
		r := callstore.Resolution{}
		answers := 0
		for answer, given := range map[callstore.Decision]bool{
			callstore.WasDone: *done, callstore.NotDone: *notDone, callstore.Retry: *retry, callstore.NotFromProvider: *rejected,
		} {
			if given {
				r.Decision = answer
				answers++
			}
		}
		switch {
		case byGroup && len(messages) > 0:
			return c.usage("name messages by their ids or choose them with -group, not both")
		case !byGroup && (len(messages) == 0 || *consumer == ""):
			return c.usage("%s needs -consumer and the ids of messages, or -group: see \"semel calls list\"", c.path)
		case answers != 1:
			return c.usage("give exactly one of -done, -not-done, -retry or -not-from-provider")
		case byGroup && *rejected:
			return c.usage("-not-from-provider needs the ids of messages, because you must check each result")
		case *file != "" && (!*done || len(messages) != 1):
			return c.usage("-result is for one message, with -done")
		case *exact && *file == "":
			return c.usage("-exact needs -result")
		case byGroup && confirmed.yes && group.previewed == "":
			return c.usage("first run the command without -yes: its preview ends with the value of -group that -yes needs")
		}
		var err error
		r.By, err = c.operatorName(*by)
		if err != nil {
			return err
		}
		if *file != "" {
			r.Result, err = readResult(ctx, *file, *exact)
			if err != nil {
				return err
			}
		}
		return withCalls(ctx, c, *consumer, func(conn *pgx.Conn, store callstore.Store) error {
			if byGroup {
				group.letters.Consumer, group.step = *consumer, *step
				return resolveGroup(ctx, c, conn, &group, confirmed, r)
			}
			return resolveNamed(ctx, c, conn, store, callstore.Filter{Consumer: *consumer, Step: *step}, confirmed, r)
		})
	}
}

// readResult reads the file of -result. Unless exact is set, it drops the bytes that an editor or a shell
// adds to a text, because the handler would commit them as a part of the provider's response.
func readResult(ctx context.Context, file string, exact bool) ([]byte, error) {
	result, err := input.Read(ctx, "result", file, maxResultFile)
	if err != nil || exact {
		return result, err
	}
	result = bytes.TrimPrefix(result, []byte("\ufeff"))
	if line, ok := bytes.CutSuffix(result, []byte("\n")); ok {
		result = bytes.TrimSuffix(line, []byte("\r"))
	}
	switch {
	case len(result) == 0:
		return nil, errors.New("the result is empty: check the file, or add -exact if the provider's response was empty")
	case !display.IsText(result):
		return nil, fmt.Errorf("the result %s is not UTF-8 text: save the file as UTF-8, or add -exact for these bytes", quotedResult(result))
	}
	return result, nil
}

// quotedResult shows a result with its invisible characters. Of a long one it shows both ends, where
// mistakes of copying are.
func quotedResult(result []byte) string {
	const end = 200
	if len(result) > 2*end {
		return fmt.Sprintf("%q ... %q", result[:end], result[len(result)-end:])
	}
	return fmt.Sprintf("%q", result)
}

// resolveNamed resolves one call of each message that the arguments name.
func resolveNamed(ctx context.Context, c *invocation, conn *pgx.Conn, store callstore.Store, f callstore.Filter, confirmed *confirmation, r callstore.Resolution) error {
	var chosen []callstore.Record
	for _, message := range c.args {
		f.Message = message
		records, err := callsOf(ctx, conn, store, f)
		if err != nil {
			return err
		}
		records, err = candidates(ctx, conn, store, records, r.Action())
		if err != nil {
			return err
		}
		records, err = ofOneMessage(c, records, message)
		if err != nil {
			return err
		}
		if len(records) > 1 {
			return c.usage("message %.255q has several calls: choose one with -step: %s", display.Escape(message), steps(records))
		}

		// Exactly one record is left, because callsOf fails if it finds none.
		if !slices.ContainsFunc(chosen, func(r callstore.Record) bool { return r.Ref == records[0].Ref }) {
			chosen = append(chosen, records[0])
		}
	}
	resolved, err := resolveCalls(ctx, c, conn, store, confirmed, r, chosen)
	if !confirmed.asJSON {
		for i := range resolved {
			printNextStep(c.stdout, &resolved[i])
		}
	}
	return err
}

// candidates loads the calls of a message, and returns those that the operator most likely means: the ones
// that need a resolution, or else the ones for which the rules allow a. Without any it returns all, so that the
// preview can say why nothing changes.
//
// It never guesses which call's outcome to change. A repeated -not-done would otherwise find its own call
// resolved already, and overturn the decision on another one.
func candidates(ctx context.Context, conn *pgx.Conn, store callstore.Store, listed []callstore.Record, a callstore.Action) ([]callstore.Record, error) {
	var open, allowed, all []callstore.Record
	for i := range listed {
		loaded, err := store.Load(ctx, conn, listed[i].Ref)
		if err != nil {
			return nil, err
		}
		call := withoutBodies(loaded)
		all = append(all, call)
		if !isKnown(&call) && a.Decision != callstore.NotFromProvider {
			open = append(open, call)
		}
		if callstore.Judge(call.Facts, a).Refusal == "" {
			allowed = append(allowed, call)
		}
	}
	switch {
	case len(open) > 0:
		return open, nil
	case len(allowed) > 0 && (a.WithResult || a.Decision == callstore.NotFromProvider):
		return allowed, nil
	}
	return all, nil
}

// ofOneMessage returns the calls of the message that id names. A replayed mismatch has the same id as the first
// message. If both have calls, only the UUID under which a message is claimed tells them apart.
func ofOneMessage(c *invocation, records []callstore.Record, id string) ([]callstore.Record, error) {
	var uuids []string
	for i := range records {
		if claimed := records[i].MessageID.String(); !slices.Contains(uuids, claimed) {
			uuids = append(uuids, claimed)
		}
	}
	if len(uuids) == 1 {
		return records, nil
	}
	if slices.Contains(uuids, id) && records[0].Message != id {
		return slices.DeleteFunc(records, func(r callstore.Record) bool { return r.MessageID.String() != id }), nil
	}
	return nil, c.usage("several messages have the id %.255q: compare their calls with semel show, and name one as %s", display.Escape(id), strings.Join(uuids, " or "))
}

// resolveCalls previews the calls and, with -yes, resolves them. It returns the changed calls, also with an error.
// The records must come from [callstore.Store.Load].
func resolveCalls(ctx context.Context, c *invocation, conn *pgx.Conn, store callstore.Store, confirmed *confirmation, r callstore.Resolution, records []callstore.Record) (resolved []callstore.Record, err error) {
	p, err := proposeResolution(ctx, c, conn, store, r, records)
	if err != nil {
		return nil, err
	}
	act := actions.NewStore(c.schema)
	p.apply = func(id chosenCall) error {
		if callstore.Judge(id.Facts, r.Action()).Refusal != "" { // the preview has not warned of this change
			return actions.ErrUnchanged
		}
		r.Seen = id.Version() // leaves a call unchanged if it was sent again or resolved after this command read it
		call, err := act.ResolveCall(ctx, conn, id.Ref, r)
		if err == nil {
			resolved = append(resolved, withoutBodies(call))
		}
		return err
	}
	p.state = func(id chosenCall) (string, error) {
		now, err := store.Load(ctx, conn, id.Ref)
		if errors.Is(err, callstore.ErrNotFound) {
			return gone, nil
		}
		if err != nil {
			return "", err
		}
		switch {
		case now.Version() == id.Version():
			p.why[id] = whyNotResolved(now, r.Action())
		case now.Attempts != id.Attempts && !isKnown(now):
			p.why[id] = "it has been resent in the meantime: look it up at the provider again"
		default:
			p.why[id] = "it has changed in the meantime" + decidedBy(now)
		}
		if confirmed.asJSON && now.UnderWay {
			return now.State.String() + ", under way", nil // not callState's wording: scripts may compare this text
		}
		return callState(now), nil
	}
	err = previewAndApply(c, confirmed, p)
	return resolved, err
}

// chosenCall is a call's id in a [proposal]. It is compared as a pointer, because two messages can have the
// same id as text.
type chosenCall struct{ *callstore.Record }

// String implements [fmt.Stringer].
func (c chosenCall) String() string { return c.Message + " " + c.Step }

// MarshalText implements [encoding.TextMarshaler].
func (c chosenCall) MarshalText() ([]byte, error) { return []byte(c.String()), nil }

// withoutBodies returns a call without its result and its error body, to bound memory use.
func withoutBodies(r *callstore.Record) callstore.Record {
	small := *r
	small.Result, small.ErrorBody.Bytes = nil, nil
	return small
}

// isKnown reports whether a call needs no resolution. A failed or ready call is sent by the next attempt of
// its message. A done call needs a resolution only if its result was not kept, and it then has an error. One
// whose result was left out counts as known, because its handler may need none.
func isKnown(r *callstore.Record) bool {
	return r.State == callstore.Failed || r.State == callstore.Ready || r.State == callstore.Done && r.Error == ""
}

// printNextStep explains how the message of a resolved call continues.
func printNextStep(w io.Writer, r *callstore.Record) {
	switch {
	case r.State == callstore.Unknown:
		fmt.Fprintf(w, "%s now has a call with an unknown outcome: check with the provider, then resolve it\n", display.Escape(r.Message))
	case r.LetterID == 0:
		fmt.Fprintf(w, "%s has no dead letter: it continues with its next attempt, unless it was skipped or superseded\n", display.Escape(r.Message))
	case r.LetterState == string(dlq.Open):
		fmt.Fprintf(w, "%s continues when its dead letter is replayed: semel dlq replay %d -yes\n", display.Escape(r.Message), r.LetterID)
	}
}

// steps lists the steps of the calls. A step is the handler's name for a call.
func steps(records []callstore.Record) string {
	text := ""
	for i := range records {
		if i > 0 {
			text += ", "
		}
		text += display.Escape(records[i].Step)
	}
	return text
}
