package main

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"

	"github.com/semel-go/semel/cmd/semel/internal/input"
	"github.com/semel-go/semel/console"
	"github.com/semel-go/semel/internal/operator/login"
	"github.com/semel-go/semel/internal/operator/web"
	"github.com/semel-go/semel/schema"
)

const consoleNote = `If no login is configured, the console listens only on a loopback address. At startup, it prints a
URL containing a newly generated secret token. Anyone who has this token can perform actions under
your name.

To share the console with a team, configure a login with -users, or with -user-header and
-trusted-proxies. The audit log then records the name of the signed-in user. The console serves
only plain HTTP, so terminate TLS at a proxy and set -public-url to the proxy's URL.

Changes to the -users file take effect immediately. Sessions are kept in memory, so either run a
single instance of the console or enable sticky sessions in your proxy.

To perform actions, the console's database role must have the application privileges. Actions on
outbox events require the relay privileges. With -read-only, the operator privileges are
sufficient. See "semel migrate grants".

The console writes JSON logs to standard error, with durations in nanoseconds. On SIGTERM, it
waits up to 5 seconds for in-flight requests to finish.

The users file:

Each line has the form name:hash:role, and comments start with #. The hash must be a bcrypt hash
with a cost of at most 14. You can also generate a line with "htpasswd -B -C 11". That user has
the view role unless you append ":act" to the line.

The console fails to start if the file contains an unsupported hash or an unknown role. If the
file becomes invalid or is deleted while the console is running, the console denies access to all
users and logs the reason.

Removing a user or changing their password ends their sessions. A session also ends after 12
hours, when the user signs out, or when the console restarts. The -read-only and -no-payloads
flags apply to all roles. You cannot use -by when a login is configured.

The console rate-limits failed sign-in attempts:

  - Per user name and client address: a burst of 5 attempts, then one every 15 seconds.
  - Per user name, across all addresses: a burst of 20 attempts, then one every 5 seconds.
  - Across all user names: at most five attempts per second.

Neither the response nor its timing reveals whether a user name exists. Failed attempts do not end
existing sessions, and browsers that have signed in before are rate-limited separately. Behind a
proxy, all clients appear to have the same address. Someone else's failed attempts can therefore
prevent a user from signing in with a new browser until 15 seconds after the last attempt.

Behind a proxy:

The console trusts the header specified by -user-header only if the TCP connection comes from an
address in -trusted-proxies. It never reads X-Forwarded-For. It rejects a request if the user
header is missing, empty or repeated, or if the user name contains a comma. User names must match
exactly.

For example, to have nginx authenticate users, start the console with
"-user-header X-Forwarded-User -trusted-proxies 127.0.0.1", and add these lines to the nginx
location block:

  auth_basic "Semel";
  auth_basic_user_file /etc/nginx/htpasswd;
  proxy_set_header X-Forwarded-User $remote_user;

Unless you use -users, the console checks the Host header on loopback connections, to prevent
other websites from reading its pages. A proxy that connects over loopback must therefore set this
header to the host in -public-url, to localhost, or to a loopback address. Any other host name
results in a 421 response. If you use a named upstream in nginx, add
"proxy_set_header Host $host;".

If -public-url includes a path prefix, the proxy can either strip the prefix or forward it. If
-public-url starts with https, cookies are set with the Secure attribute. Otherwise, the console
logs a warning if it listens on a non-loopback address.

`

// serveConsole serves the operator's page until its context ends.
func serveConsole(c *invocation) runFunc {
	c.needsDatabase()
	title := c.flags.String("title", "", "`text` shown on every page to identify this installation (default: the database name)")
	flags := declareEntrance(c)
	monitor := declareMonitor(c)
	return func(ctx context.Context) error {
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
		if entrance.watch != nil {
			ctx, stop := context.WithCancel(ctx)
			defer stop()
			go entrance.watch(ctx)
		}
		address := fmt.Sprintf("http://%s/%s", listener.Addr(), entrance.path)
		if public := entrance.public.String(); public != "" {
			address = fmt.Sprintf("%s (your proxy for %s)", public, address)
		}
		fmt.Fprintf(c.stdout, "open %s in a browser; Ctrl-C stops the console\n", address)
		return web.Serve(ctx, listener, entrance.wrap(page))
	}
}

// entranceFlags are the flags that decide who reaches the console, and under which name.
type entranceFlags struct {
	listen, publicURL, users, header string
	proxies, actors                  []string // -trusted-proxies and -may-act
	by                               *string
	readOnly, noPayloads             bool
}

func declareEntrance(c *invocation) *entranceFlags {
	f := &entranceFlags{by: c.byFlag()}
	c.flags.StringVar(&f.listen, "listen", "127.0.0.1:8642", "`address` to listen on; non-loopback addresses require a login; use port 0 to pick a free port")
	c.flags.StringVar(&f.publicURL, "public-url", "", "external `URL` of the console when it runs behind a proxy; requires a login")
	c.flags.StringVar(&f.users, "users", "", "require users to sign in, using the names and password hashes in this `file`; see \"semel passwd\"")
	c.flags.StringVar(&f.header, "user-header", "", "delegate authentication to a proxy, and read the user name from this `header`")
	c.flags.Func("trusted-proxies", "comma-separated IP `addresses` and networks of the proxies that are trusted to set the user header (see -user-header)", appendItems(&f.proxies))
	c.flags.Func("may-act", "with -user-header: comma-separated `names` of the users who are allowed to perform actions, or * for all users (default: all users are read-only)", appendItems(&f.actors))
	c.flags.BoolVar(&f.readOnly, "read-only", false, "disable all actions and hide payloads")
	c.flags.BoolVar(&f.noPayloads, "no-payloads", false, "hide payloads")
	return f
}

// appendItems returns the setter of a comma-separated flag that may be repeated.
func appendItems(items *[]string) func(string) error {
	return func(list string) error {
		for item := range strings.SplitSeq(list, ",") {
			item = strings.TrimSpace(item)
			if item != "" {
				*items = append(*items, item)
			}
		}
		return nil
	}
}

// entrance says where the console listens, and how it identifies an operator. It is the result of valid
// [entranceFlags].
type entrance struct {
	// address is the address to listen on.
	address string

	// public is the console's URL in the browser, from -public-url.
	public web.Address

	// path follows the first slash of the console's address. It is empty with a login.
	path string

	// wrap puts the login before the console. Without a login it checks the secret path and the Host header.
	wrap func(http.Handler) http.Handler

	// watch follows the file of users until its context ends. It is nil without such a file.
	watch func(context.Context)

	// authorize returns the name and the rights of a request's operator.
	authorize func(*http.Request) console.Access
}

// entrance checks the flags and reads the file of users. It does not listen.
func (f *entranceFlags) entrance(ctx context.Context, c *invocation, logger *slog.Logger) (*entrance, error) {
	if err := f.checkCombination(c); err != nil {
		return nil, err
	}
	public, err := web.ParseAddress(f.publicURL)
	if err != nil {
		return nil, c.usage("-public-url: %s", err)
	}
	address, isLocal := web.LoopbackAddress(f.listen)
	if !isLocal && !f.hasLogin() {
		return nil, c.usage("-listen %q: %s; other addresses need a login, -users or -user-header", input.Masked(f.listen), web.ErrNotLoopback)
	}
	if f.publicURL != "" && !f.hasLogin() {
		return nil, c.usage("-public-url needs a login, because other people can reach that address: give -users or -user-header")
	}
	if _, _, err := net.SplitHostPort(address); err != nil {
		return nil, c.usage("-listen %q: not an address with a port, such as :8642", input.Masked(f.listen))
	}

	e := &entrance{address: address, public: public}
	identify := login.Access
	switch {
	case f.users != "":
		form, err := login.NewForm(ctx, f.users, public, logger)
		if err != nil {
			return nil, err
		}
		e.wrap, e.watch = form.Wrap, form.Watch
	case f.header != "":
		header, err := f.headerLogin(c, public, logger)
		if err != nil {
			return nil, err
		}
		e.wrap = header.Wrap
	default:
		access, err := f.localOperator(c)
		if err != nil {
			return nil, err
		}
		identify = func(*http.Request) console.Access { return access }
		secret := web.NewSecretPath()
		e.path = string(secret) + "/"
		e.wrap = func(page http.Handler) http.Handler { return web.GuardHost(secret.Guard(page), "") }
	}
	e.authorize = func(r *http.Request) console.Access { return f.capped(identify(r)) }

	shared := !isLocal || f.publicURL != "" // other machines may reach the console
	if shared && !public.Secure() {
		logger.WarnContext(ctx, "console is being served over plain HTTP: passwords, sessions and payloads are not encrypted", slog.String("listen", address))
	}
	return e, nil
}

func (f *entranceFlags) hasLogin() bool { return f.users != "" || f.header != "" }

func (f *entranceFlags) checkCombination(c *invocation) error {
	given := c.givenFlags()
	switch {
	case given["users"] && f.users == "", given["user-header"] && f.header == "":
		// An unset variable in a script must not switch the login off.
		return c.usage("-users and -user-header must not be empty")
	case f.users != "" && f.header != "":
		return c.usage("give either -users or -user-header")
	case f.hasLogin() && given["by"]:
		return c.usage("-by cannot be combined with a login: the audit log records the name of the signed-in user")
	case f.header == "" && (given["trusted-proxies"] || given["may-act"]):
		return c.usage("-trusted-proxies and -may-act need -user-header")
	case f.header != "" && len(f.proxies) == 0:
		return c.usage("-user-header needs -trusted-proxies, the addresses of your proxy")
	}
	return nil
}

// headerLogin returns the login for -user-header: a trusted proxy signs users in, and sends their names.
func (f *entranceFlags) headerLogin(c *invocation, public web.Address, logger *slog.Logger) (*login.Header, error) {
	if err := login.CheckHeaderName(f.header); err != nil {
		return nil, c.usage("-user-header: %s", err)
	}
	header := &login.Header{Name: f.header, Actors: f.actors, Public: public, Logger: logger}
	for _, text := range f.proxies {
		proxy, err := login.ParseProxy(text)
		if err != nil {
			return nil, c.usage("-trusted-proxies %q: %s", input.Masked(text), err)
		}
		header.Proxies = append(header.Proxies, proxy)
	}
	return header, nil
}

// localOperator returns the identity of every request to a console without a login.
func (f *entranceFlags) localOperator(c *invocation) (console.Access, error) {
	name, err := c.operatorName(*f.by)
	if err != nil {
		return console.Access{}, err
	}
	if name == "" && !f.readOnly {
		return console.Access{}, c.usage("your login is unknown: give -by, the name to record in the audit log")
	}
	return console.Access{Name: name, View: true, Decide: true, Payloads: true}, nil
}

// capped applies -read-only and -no-payloads, which hold for every operator.
func (f *entranceFlags) capped(access console.Access) console.Access {
	access.Decide = access.Decide && !f.readOnly
	access.Payloads = access.Payloads && !f.readOnly && !f.noPayloads
	return access
}
