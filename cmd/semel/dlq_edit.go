package main

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/input"
	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

const dlqEditNote = `The command warns you if the new payload is empty, or if you replace a JSON payload with invalid
JSON. It also warns you if the message has already completed an external call, because the replay
does not repeat that call with the new payload.

`

// maxPayloadFile is the maximum size of a corrected payload, in bytes.
const maxPayloadFile = 64 << 20

func dlqEdit(c *invocation) runFunc {
	c.needsDatabase()
	c.takesArguments()
	file := c.flags.String("payload", "", "read the corrected payload from this `file`, byte for byte; use - for standard input")
	by := c.byFlag()
	confirmed := c.confirmFlags("dead letter")
	return func(ctx context.Context) error {
		ids, err := letterIDs(c)
		if err != nil {
			return err
		}
		if len(ids) != 1 || *file == "" {
			return c.usage("%s needs the id of one dead letter, and -payload", c.path)
		}
		name, err := c.operatorName(*by)
		if err != nil {
			return err
		}
		payload, err := input.Read(ctx, "payload", *file, maxPayloadFile)
		if err != nil {
			return err
		}
		p := proposal[int64]{will: fmt.Sprintf("replace the payload with %d bytes, keep the original, and replay under the same id and key", len(payload)), did: "edited and queued for replay"}

		var original handler.Message
		applies := func(_ *pgx.Conn, l *dlq.Letter) (bool, error) {
			if l.Encoded {
				return false, fmt.Errorf("the payload of dead letter %d is encoded under key id %q: edit it in a program that has the codec", l.ID, l.KeyID)
			}
			original = *l.Message
			return isOpenWithPayload(l), nil
		}
		caution := func(r actions.Review) actions.Caution { return r.Edit(&original, payload) }
		err = decideLetters(ctx, c, ids, confirmed, p, applies, caution, func(db inboxstore.DB, l *dlq.Letter) error {
			return dlqjobs.New(c.schema).Edit(ctx, db, l.ID, payload, name)
		})
		if err == nil && !confirmed.asJSON {
			printWaiting(c.stdout, "") // says that the replay needs a running consumer, without naming one
		}
		return err
	}
}

func printEdits(w io.Writer, edits []dlqjobs.Edit) {
	for i, e := range edits {
		fmt.Fprintf(w, "\nbefore the edit by %s at %s:", display.Escape(cmp.Or(e.By, "an operator")), output.Time(e.At))
		switch {
		case e.Redacted:
			fmt.Fprint(w, "\npayload was deleted\n")
		case e.Encoded:
			fmt.Fprintf(w, "\npayload is encoded: %d bytes\n", len(e.Before))
		default:
			content{payload: e.Before}.printAt(w, fmt.Sprintf(".edits[%d].payload_before", i))
		}
	}
}

// withEdits adds the edits, if there are any, to the JSON form of a dead letter.
func withEdits(letter output.Object, edits []dlqjobs.Edit) output.Object {
	var objects []output.Object
	for _, e := range edits {
		o := output.Object{"by": e.By, "redacted": e.Redacted, "encoded": e.Encoded}
		o.PutTime("at", e.At)
		if !e.Encoded {
			o.Put("payload_before", e.Before)
		}
		objects = append(objects, o)
		letter["edits"] = objects
	}
	return letter
}
