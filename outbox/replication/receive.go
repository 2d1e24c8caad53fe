package replication

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

// confirmEvery is how often a session confirms its position in PostgreSQL's log, and asks for the server's
// position. It must be well below probeEvery, the interval at which [session.watch] checks whether the
// session lags.
const confirmEvery = 100 * time.Millisecond

// receive reads the replication stream until ctx ends or the connection fails. Its decoder passes the
// commits on to the relay.
func (s *session) receive(ctx context.Context) error {
	d := &decoder{schema: s.Schema, feed: s.Feed}
	// A deadline on the socket is cheaper than a context for each message.
	uncancelled := context.Background()
	var due time.Time
	for ctx.Err() == nil {
		if now := time.Now(); !now.Before(due) {
			due = now.Add(confirmEvery)
			if err := s.confirm(ctx, due); err != nil {
				return fmt.Errorf("confirm the position in the WAL: %w", err)
			}
		}
		msg, err := s.conn.ReceiveMessage(uncancelled)
		if err == nil {
			err = s.handle(d, msg)
		}
		if err != nil && !pgconn.Timeout(err) { // A timeout only means that the next confirmation is due.
			return fmt.Errorf("read the WAL: %w", err)
		}
	}
	return ctx.Err()
}

// confirm tells the server that it may remove the WAL before a position that the session has received.
// [confirmable] chooses that position. The events before it need not be published yet, because the table
// keeps them. confirm also sets the socket's read deadline to next, when the next confirmation is due.
func (s *session) confirm(ctx context.Context, next time.Time) error {
	socket := s.conn.Conn()
	if err := errors.Join(socket.SetReadDeadline(next), socket.SetWriteDeadline(next.Add(s.Timeout))); err != nil {
		return err
	}
	at := pglogrepl.LSN(s.confirmable.position.Load())
	return pglogrepl.SendStandbyStatusUpdate(ctx, s.conn, pglogrepl.StandbyStatusUpdate{
		WALWritePosition: at, WALFlushPosition: at, WALApplyPosition: at, ReplyRequested: true,
	})
}

// handle decodes one message of the server, and advances the received position.
func (s *session) handle(d *decoder, msg pgproto3.BackendMessage) error {
	switch msg := msg.(type) {
	case *pgproto3.CopyData:
		position, err := d.decode(msg.Data)
		s.received.Store(max(s.received.Load(), uint64(position)))
		return err
	case *pgproto3.ErrorResponse:
		return pgconn.ErrorResponseToPgError(msg)
	case *pgproto3.NoticeResponse, *pgproto3.ParameterStatus:
		return nil
	}
	return errors.New("the server has ended the stream")
}
