package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/schema"
)

// connectTimeout applies if the connection string sets none.
const connectTimeout = 10 * time.Second

// invocation is one command with its command line.
type invocation struct {
	cmd    command
	path   string
	args   []string
	stdout io.Writer
	stderr io.Writer // for progress and logs

	flags    *flag.FlagSet
	schema   string
	database string
}

// newInvocation registers the flag that all commands share. A command adds its
// own flags and then calls parse.
func newInvocation(cmd command, path string, args []string, stdout, stderr io.Writer) *invocation {
	c := &invocation{cmd: cmd, path: path, args: args, stdout: stdout, stderr: stderr, flags: flag.NewFlagSet(path, flag.ContinueOnError)}
	c.flags.SetOutput(io.Discard)
	c.flags.StringVar(&c.schema, "schema", schema.Default, "`name` of the schema that holds the tables")
	return c
}

// needsDatabase adds the -database flag.
func (c *invocation) needsDatabase() {
	c.flags.StringVar(&c.database, "database", "", "connection `string` of the database (default $DATABASE_URL)")
}

// parse reads the command line. Flags may precede or follow arguments.
func (c *invocation) parse() (arguments []string, err error) {
	for args := c.args; ; args = c.flags.Args()[1:] {
		if err := c.flags.Parse(args); errors.Is(err, flag.ErrHelp) {
			c.help()
			return nil, err
		} else if err != nil {
			return nil, c.usage("%s", err)
		}
		if c.flags.NArg() == 0 {
			break
		}
		arguments = append(arguments, c.flags.Arg(0))
	}
	if err := schema.CheckName(c.schema); err != nil {
		return nil, c.usage("%s", err)
	}
	return arguments, nil
}

// parseNoArguments is for commands that have only flags.
func (c *invocation) parseNoArguments() error {
	arguments, err := c.parse()
	if err == nil && len(arguments) > 0 {
		err = c.usage("%s takes no argument, but got %q", c.path, masked(arguments[0]))
	}
	return err
}

// masked truncates an argument that could contain a password, for use in
// errors.
func masked(argument string) string {
	if scheme, _, isURL := strings.Cut(argument, "://"); isURL {
		return scheme + "://..."
	}
	if before, _, found := strings.Cut(argument, "password"); found {
		return before + "password..."
	}
	return argument
}

func (c *invocation) help() {
	fmt.Fprintf(c.stdout, "%s\n\nUsage: %s%s\n\n", c.cmd.summary, c.path, c.cmd.synopsis)
	c.flags.SetOutput(c.stdout)
	c.flags.PrintDefaults()
	if c.cmd.note != "" {
		fmt.Fprintf(c.stdout, "\n%s\n", c.cmd.note)
	}
}

func (c *invocation) usage(format string, args ...any) error {
	return &usageError{c.path, fmt.Sprintf(format, args...)}
}

// dsn returns the source of the connection string and the string itself.
func (c *invocation) dsn() (from, dsn string, err error) {
	from, dsn = "-database", c.database
	if dsn == "" {
		from, dsn = "$DATABASE_URL", os.Getenv("DATABASE_URL")
	}
	if dsn == "" {
		err = c.usage("no database: set $DATABASE_URL or give -database, for example postgres://user@localhost:5432/name")
	}
	return from, dsn, err
}

// config parses the connection string. It accepts pgxpool parameters too.
func (c *invocation) config() (config *pgx.ConnConfig, from string, err error) {
	from, dsn, err := c.dsn()
	if err != nil {
		return nil, from, err
	}
	pool, err := pgxpool.ParseConfig(dsn)
	if err != nil {
		return nil, from, c.unreadable(from)
	}
	return pool.ConnConfig, from, nil
}

func (c *invocation) unreadable(from string) error {
	return c.usage("read the connection string in %s: it is neither a URL such as postgres://user@localhost:5432/name nor key=value pairs that PostgreSQL knows", from)
}

// applyConnDefaults fills in the settings that the connection string omits.
func applyConnDefaults(config *pgx.ConnConfig) {
	if config.ConnectTimeout == 0 {
		config.ConnectTimeout = connectTimeout
	}
	if config.RuntimeParams["application_name"] == "" {
		config.RuntimeParams["application_name"] = "semel"
	}
	if config.DefaultQueryExecMode == pgx.QueryExecModeCacheStatement {
		config.DefaultQueryExecMode = pgx.QueryExecModeCacheDescribe // safe behind a pooler, and fast enough here
	}
}

// connect opens a connection. Its errors omit the connection string, which may
// contain a password.
func (c *invocation) connect(ctx context.Context) (*pgx.Conn, error) {
	config, from, err := c.config()
	if err != nil {
		return nil, err
	}
	applyConnDefaults(config)
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return nil, unreachable(config, from, err)
	}
	return conn, nil
}

func unreachable(config *pgx.ConnConfig, from string, err error) error {
	cause := err
	if inner := errors.Unwrap(err); inner != nil {
		cause = inner // drop the driver's prefix
	}
	return fmt.Errorf("connect to database %q on %s:%d as %q (from %s): %w", config.Database, config.Host, config.Port, config.User, from, cause)
}

// withDatabase runs do on a connection.
func (c *invocation) withDatabase(ctx context.Context, do func(conn *pgx.Conn) error) error {
	conn, err := c.connect(ctx)
	if err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		_ = conn.Close(ctx) // the result is already printed
	}()
	return do(conn)
}
