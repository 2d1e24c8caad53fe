package main

import (
	"context"
	"fmt"
	"io"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/callstore"
)

// An error body, or "provider's reason", is the beginning of a provider's answer to a failed call. A call has
// one if ErrorBody.At is not zero. As for a payload, the audit records each look: who has seen the body, and
// when.

// lookAtErrorBodies loads the calls that the message of the dead letter l has made, if they have an error
// body. It records the looks, because its caller, semel dlq show, prints those bodies.
func lookAtErrorBodies(ctx context.Context, c *invocation, conn *pgx.Conn, l *dlq.Letter) (found []*callstore.Record, err error) {
	store := callstore.New(c.schema)
	records, err := store.List(ctx, conn, callstore.Filter{Consumer: l.Consumer, Message: uuidText(l.MessageID)})
	if sqlstate.IsMisinstalled(err) { // the role of a program without calls needs no privilege on them
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	for i := range records {
		// LetterID differs if l is a mismatch. The calls then belong to the first message with this id.
		if records[i].LetterID != l.ID || records[i].ErrorBody.At.IsZero() {
			continue
		}
		r, err := store.Load(ctx, conn, records[i].Ref)
		if err != nil {
			return nil, err
		}
		recordLookAtErrorBody(ctx, c, conn, r)
		found = append(found, r)
	}
	return found, nil
}

func recordLookAtErrorBody(ctx context.Context, c *invocation, conn *pgx.Conn, r *callstore.Record) {
	if !r.ErrorBody.At.IsZero() {
		warnUnrecorded(c, actions.NewStore(c.schema).LookAtErrorBody(ctx, conn, r.Ref, systemLogin()))
	}
}

// printErrorBody prints the provider's reason, if the call has one. jsonPath locates it in the output of -json.
func printErrorBody(w io.Writer, r *callstore.Record, jsonPath string) {
	body := &r.ErrorBody
	if body.At.IsZero() {
		return
	}
	fmt.Fprintf(w, "\nprovider's error response to the call %q, at %s", r.Step, output.Time(body.At))
	if body.Encoded {
		fmt.Fprintf(w, ", is encoded: %d bytes under key id %q; a console with the codec shows it\n", len(body.Bytes), body.KeyID)
		return
	}
	fmt.Fprintf(w, "\n%s", output.Body(body.Bytes, jsonPath))
}

// putErrorBody adds the provider's reason to the JSON form of a call, if it has one.
func putErrorBody(out output.Object, body *callstore.ErrorBody) {
	switch {
	case body.At.IsZero():
	case body.Encoded:
		out["error_body_encoded"] = output.Object{"key_id": body.KeyID, "bytes": len(body.Bytes)}
	default:
		out.Put("error_body", body.Bytes)
	}
}

// withRefusedCalls adds the result of lookAtErrorBodies to the JSON form of a letter.
func withRefusedCalls(letter output.Object, records []*callstore.Record) output.Object {
	var objects []output.Object
	for _, r := range records {
		objects = append(objects, wholeCall(r))
	}
	if len(objects) > 0 {
		letter["calls"] = objects
	}
	return letter
}
