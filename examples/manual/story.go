package manual

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/story"
)

// PrintStory prints each step in the story of an id or a key.
func PrintStory(ctx context.Context, pool *pgxpool.Pool, idOrKey string) error {
	s, err := story.NewStore("").Find(ctx, pool, idOrKey)
	if err != nil {
		return err
	}
	for _, entry := range s.Timeline() {
		fmt.Println(entry.At, entry.Kind, entry.Detail, entry.Error)
	}
	return nil
}
