package main

import (
	"context"
	"fmt"
	"log/slog"
	"net"

	"github.com/semel-go/semel/console"
	"github.com/semel-go/semel/internal/operator/web"
	"github.com/semel-go/semel/schema"
)

const consoleNote = `Without a login, the console listens only on loopback, and every user of this machine
can act under your name. For a team, give -users, or -user-header with -trusted-proxies.
The audit then records the signed-in name. The console speaks plain HTTP: let a proxy
end TLS, and give its address as -public-url.

A change of the -users file takes effect at once. Sessions are kept in memory: run one
replica, or let the proxy send each browser to the same one.

Decisions need the application privileges, and those on events the relay privileges
("semel migrate grants"). With -read-only the operator privileges are enough.`

// serveConsole serves the operator's page until its context ends.
func serveConsole(ctx context.Context, c *invocation) error {
	c.needsDatabase()
	title := c.flags.String("title", "", "`text` that names this installation on each page (default the name of the database)")
	flags := c.entranceFlags()
	monitor := c.monitorFlag()
	if err := c.parseNoArguments(); err != nil {
		return err
	}
	logger := slog.New(slog.NewJSONHandler(c.stderr, nil))
	entrance, err := flags.entrance(ctx, c, logger)
	if err != nil {
		return err
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", entrance.address)
	if err != nil {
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
	page := console.New(pool, console.Config{
		Authorize: entrance.authorize, PublicURL: entrance.public.String(), Schema: c.schema, Title: *title, Logger: logger,
	})
	defer page.Close()
	monitor.watchConsole(pool, c.schema)
	address := fmt.Sprintf("http://%s/", listener.Addr())
	if public := entrance.public.String(); public != "" {
		address = fmt.Sprintf("%s (your proxy for %s)", public, address)
	}
	fmt.Fprintf(c.stdout, "open %s in a browser; Ctrl-C stops the console\n", address)
	return web.Serve(ctx, listener, entrance.wrap(page))
}
