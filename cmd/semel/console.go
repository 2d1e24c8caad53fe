package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"

	"github.com/semel-go/semel/console"
	"github.com/semel-go/semel/internal/loopback"
	"github.com/semel-go/semel/schema"
)

const consoleNote = `The page has no sign-in: every user of this machine can open it and act under your
name. From another machine, use an SSH tunnel. To serve a team, mount package
console behind the sign-in of your service.

Decisions need the application privileges, and those on events the relay privileges
("semel migrate grants"). With -read-only the operator privileges are enough.`

// serveConsole serves the operator's page until its context ends.
func serveConsole(ctx context.Context, c *invocation) error {
	c.needsDatabase()
	address := c.flags.String("listen", "127.0.0.1:8642", "loopback `address` to listen on; port 0 chooses a free one")
	title := c.flags.String("title", "", "`text` that names this installation on each page (default the name of the database)")
	readOnly := c.flags.Bool("read-only", false, "allow no decisions and show no payloads")
	noPayloads := c.flags.Bool("no-payloads", false, "show no payloads")
	by := c.byFlag()
	monitor := c.monitorFlag()
	if err := c.parseNoArguments(); err != nil {
		return err
	}
	name, err := c.operatorName(*by)
	if err != nil {
		return err
	}
	if name == "" && !*readOnly {
		return c.usage("your login is unknown: give -by, the name to record with decisions")
	}
	listener, err := loopback.Listen(ctx, *address)
	if errors.Is(err, loopback.ErrAddress) {
		return c.usage("-listen %q: %s", masked(*address), err)
	} else if err != nil {
		return fmt.Errorf("%w: choose another port with -listen", err)
	}
	defer func() { _ = listener.Close() }() // Serve has usually closed it
	stopMonitor, err := monitor.start(ctx, c)
	if err != nil {
		return err
	}
	defer stopMonitor()
	pool, err := c.openPool(ctx)
	if err != nil {
		return err
	}
	defer pool.Close()
	if err := schema.Check(ctx, pool, c.schema); err != nil {
		return err
	}
	if *title == "" {
		*title = pool.Config().ConnConfig.Database
	}
	access := console.Access{Name: name, View: true, Decide: !*readOnly, Payloads: !*readOnly && !*noPayloads}
	page := console.New(pool, console.Config{
		Authorize: func(*http.Request) console.Access { return access },
		Schema:    c.schema, Title: *title, Logger: slog.New(slog.NewJSONHandler(c.stderr, nil)),
	})
	defer page.Close()
	monitor.watchConsole(pool, c.schema)
	fmt.Fprintf(c.stdout, "open http://%s/ in a browser; Ctrl-C stops the console\n", listener.Addr())
	return loopback.Serve(ctx, listener, page)
}
