// Package database provides PostgreSQL for the examples. If $DATABASE_URL is
// unset, it runs an embedded server until the program exits. That server uses
// installed binaries, or downloads them once.
package database

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/inbox/inboxtest/embedded"
)

// Server is a running PostgreSQL server.
type Server struct {
	// URL is the connection string.
	URL string

	// Own reports whether the server is embedded and stops with this program.
	Own bool

	stop func()
}

// Open connects to the configured server or starts an embedded one. It calls
// note before a download, and with a description of the server.
func Open(ctx context.Context, note func(string)) (*Server, error) {
	url := os.Getenv("DATABASE_URL")
	if url == "" {
		url, stop, err := embedded.Start(ctx, noteWriter(note))
		if err != nil {
			return nil, err
		}
		return &Server{URL: url, Own: true, stop: stop}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		return nil, fmt.Errorf("connect to DATABASE_URL: %w: correct the variable, or unset it to use an embedded server", err)
	}
	defer conn.Close(context.WithoutCancel(ctx)) //nolint:errcheck // nothing was written
	note(fmt.Sprintf("PostgreSQL %s at %s (DATABASE_URL)", conn.PgConn().ParameterStatus("server_version"), conn.PgConn().Conn().RemoteAddr()))
	return &Server{URL: url, stop: func() {}}, nil
}

// Close stops an embedded server and deletes its data.
func (s *Server) Close() { s.stop() }

// noteWriter turns each written line into a note.
type noteWriter func(string)

func (note noteWriter) Write(line []byte) (int, error) {
	note(strings.TrimSpace(string(line)))
	return len(line), nil
}
