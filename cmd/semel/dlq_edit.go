package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/input"
	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// maxPayloadFile is the maximum size of a corrected payload, in bytes.
const maxPayloadFile = 64 << 20

func dlqEdit(c *invocation) runFunc {
	c.needsDatabase()
	c.takesArguments()
	file := c.flags.String("payload", "", "the `file` that contains the exact corrected payload; - reads standard input")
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

		// applies tells the preview whether the edit would change the letter, and prints the warnings.
		applies := func(conn *pgx.Conn, l *dlq.Letter) (bool, error) {
			if l.Encoded {
				return false, fmt.Errorf("the payload of dead letter %d is encoded under key id %q: edit it in a program that has the codec", l.ID, l.KeyID)
			}
			if !isOpenWithPayload(l) {
				return false, nil
			}
			warnOfPayload(c.stderr, l.Message, payload)
			return true, warnOfDoneCalls(ctx, c, conn, l)
		}
		err = decideLetters(ctx, c, ids, confirmed, p, applies, func(db inboxstore.DB, l *dlq.Letter) error {
			return dlqjobs.New(c.schema).Edit(ctx, db, l.ID, payload, name)
		})
		if err == nil && !confirmed.asJSON {
			printWaiting(c.stdout, "") // says that the replay needs a running consumer, without naming one
		}
		return err
	}
}

// warnOfPayload warns if a corrected payload is probably a mistake. It never quotes the payload.
func warnOfPayload(stderr io.Writer, original *handler.Message, payload []byte) {
	text := withoutBOM(payload)
	var syntax *json.SyntaxError
	switch {
	case len(bytes.TrimSpace(text)) == 0:
		fmt.Fprintln(stderr, "warning: the new payload is empty")
	case isMeantAsJSON(original) && errors.As(json.Unmarshal(text, new(json.RawMessage)), &syntax):
		at := syntax.Offset + int64(len(payload)-len(text))
		fmt.Fprintf(stderr, "warning: the message is JSON, but the new payload is not valid JSON: see byte %d\n", at)
	case !utf8.Valid(text) && json.Valid(text):
		fmt.Fprintln(stderr, "warning: the new payload is JSON, but not UTF-8, so handler.JSON refuses it if it reads the invalid bytes: save the file as UTF-8")
	}
}

// withoutBOM removes a byte order mark, which some editors write and [handler.JSON] accepts.
func withoutBOM(payload []byte) []byte { return bytes.TrimPrefix(payload, []byte("\ufeff")) }

// isMeantAsJSON reports whether the payload of m looks like one JSON document. It also accepts a damaged
// object, because that is a common reason for an edit.
func isMeantAsJSON(m *handler.Message) bool {
	text := bytes.TrimSpace(withoutBOM(m.Payload))
	return actions.IsJSON(m) || bytes.HasPrefix(text, []byte("{")) && !json.Valid(text) && !actions.IsJSONLines(text)
}

// warnOfDoneCalls warns of the calls to providers that the message has already completed. An edited message
// keeps its id, so its handler gets the stored results, and does not repeat those calls with the new payload.
func warnOfDoneCalls(ctx context.Context, c *invocation, conn *pgx.Conn, l *dlq.Letter) error {
	done, err := callstore.New(c.schema).List(ctx, conn, callstore.Filter{Consumer: l.Consumer, Message: uuidText(l.MessageID), State: callstore.Done})
	for i := range done {
		if done[i].LetterID != l.ID { // the call of another message with this id
			continue
		}
		fmt.Fprintf(c.stderr, "warning: call %q is already done and is not repeated: the handler gets the new payload with the old result\n", done[i].Step)
	}
	return err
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
