package console

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/operator/retrying"
	"github.com/semel-go/semel/internal/postgres/pgscan"
)

const (
	// searchTime bounds a search in error texts, which no index supports.
	searchTime = 5 * time.Second

	// searchStep is the number of dead letters that one statement searches.
	searchStep = 2000
)

// search returns the text to find in errors, or "".
func (r *request) search() (string, error) {
	text := strings.TrimSpace(r.value("search"))
	if retrying.CheckSearch(text) != nil {
		return "", invalid(fmt.Sprintf("A search must be text of at most %d characters.", retrying.MaxSearch))
	}
	return text, nil
}

// searchLetters fills v with a page of the letters whose errors contain v.Search. It examines the letters in
// steps, the newest first. If the time runs out, v has the matches so far, and v.Older is the address at
// which the search continues.
func (h *Handler) searchLetters(ctx context.Context, v *deadList) error {
	f, deadline := v.Filter, time.Now().Add(h.searchTime)
	f.Limit = searchStep
	for {
		ids, err := h.letters.IDs(ctx, h.pool, f)
		if err != nil {
			return err
		}
		found, err := pgscan.All(ctx, h.pool, decodeMatch, h.sql("search_letters"), ids, retrying.SearchPattern(v.Search), pageSize+1-len(v.Letters))
		if err != nil {
			return err
		}
		v.Letters = append(v.Letters, found...)
		v.Searched += len(ids)
		if len(v.Letters) > pageSize || len(ids) < searchStep {
			return nil
		}
		f.Before = ids[len(ids)-1]
		if !time.Now().Before(deadline) {
			v.GaveUp, v.Older = true, v.link(f.Before)
			return nil
		}
	}
}

// decodeMatch returns the fields of a letter that the list shows.
func decodeMatch(row pgx.CollectableRow) (dlq.Letter, error) {
	l := dlq.Letter{Message: &handler.Message{}, Errors: make([]string, 1)}
	var died pgtype.Timestamptz
	err := row.Scan(&l.ID, &l.Consumer, &l.Message.ID, &l.Message.Type, pgscan.Bytes(&l.Message.Key), &l.Attempts, pgscan.Time(&died), &l.Errors[0])
	l.CreatedAt = msgrow.UTC(died)
	return l, err
}
