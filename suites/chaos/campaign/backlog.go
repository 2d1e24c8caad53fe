package campaign

import (
	"context"
	"fmt"
)

// backlog counts the unfinished work in the tables.
type backlog struct {
	delayed   int // inbox messages with a long delay
	stored    int // other inbox messages
	suspected int // entries in the attempt journal
	undecided int // dead letters that wait for the operator, or for their replay
}

func (s backlog) String() string {
	return fmt.Sprintf("%d delayed and %d other inbox messages, %d journal entries, %d undecided dead letters",
		s.delayed, s.stored, s.suspected, s.undecided)
}

func (s store) backlog(ctx context.Context) (now backlog, err error) {
	err = s.pool.QueryRow(ctx, s.sql("backlog")).Scan(&now.delayed, &now.stored, &now.suspected, &now.undecided)
	if err != nil {
		return now, fmt.Errorf("count the backlog in schema %q: %w", s.name, err)
	}
	return now, nil
}

// fixLate makes all delayed messages due, and lets their handlers succeed.
func (s store) fixLate(ctx context.Context) error {
	if _, err := s.pool.Exec(ctx, s.sql("fix_late")); err != nil {
		return fmt.Errorf("make the delayed messages of schema %q due: %w", s.name, err)
	}
	return nil
}
