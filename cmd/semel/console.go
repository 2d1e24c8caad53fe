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

const consoleNote = `Without a login, the console listens only on loopback. The address that it prints contains a
secret token, which changes at every startup. Anyone who has that token can act under your name.
For a team, set up a login with -users, or with -user-header and -trusted-proxies. The audit log
then records the name of the signed-in user. The console serves only plain HTTP, so let a proxy
terminate TLS, and pass the proxy's address as -public-url.

Changes to the -users file take effect immediately. Sessions are kept in memory, so either run a
single replica, or have the proxy send all requests of a browser to the same replica.

Actions need the application privileges, and actions on events need the relay privileges
("semel migrate grants"). With -read-only the operator privileges are enough.

The console logs JSON to standard error, with durations in nanoseconds. On SIGTERM, it gives
the requests in progress 5 seconds to finish.

The users file:

Each line has the form name:hash:role, and # begins a comment. The hash must be bcrypt, with a
cost of at most 14. A line from "htpasswd -B -C 11" works too, and has the role view until you
append ":act". The console fails to start if a line has another kind of hash or an unknown role.
If the file becomes invalid or disappears later, the console refuses all users and logs the cause.

Removing a user or replacing a password ends that user's sessions. A session also ends after
12 hours, when the user signs out, or when the console restarts. The flags -read-only and
-no-payloads apply to every role. You cannot combine a login with -by.

The console limits wrong passwords:

  - For one name from one address, it allows 5 guesses at once, and then one every 15 seconds.
  - For one name from all addresses, it allows 20 guesses at once, and then one every 5 seconds.
  - For all names together, it allows at most five guesses per second.

The console responds to an unknown user name in the same way, and just as quickly, as to a known
name. Wrong guesses do not sign a user out, and a browser that has signed in before has its own
limits. Behind a proxy, all visitors share one address, so a stranger's guesses can lock out a new
browser until 15 seconds after the last guess.

Behind a proxy:

The console trusts -user-header only if the TCP connection comes from -trusted-proxies. It never
reads X-Forwarded-For. It rejects a request if the header is missing, empty or repeated, or if the
name contains a comma. Names are compared exactly. To let nginx sign users in, pass
"-user-header X-Forwarded-User -trusted-proxies 127.0.0.1", and add this to nginx's location:

  auth_basic "Semel";
  auth_basic_user_file /etc/nginx/htpasswd;
  proxy_set_header X-Forwarded-User $remote_user;

Without -users, a proxy on loopback must set the Host header to the host of -public-url, to
localhost or to a loopback address. The console responds to any other host name with status 421,
so that other websites cannot read its pages. With a named upstream in nginx, add
"proxy_set_header Host $host;".

The proxy may strip the path prefix or keep it. If -public-url begins with https, the cookies
have the Secure attribute. Otherwise, a console that listens beyond loopback logs a warning.

`

// serveConsole serves the operator's page until its context ends.
func serveConsole(c *invocation) runFunc {
	c.needsDatabase()
	title := c.flags.String("title", "", "`text` to show on each page, to identify this installation (default the name of the database)")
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
	c.flags.StringVar(&f.listen, "listen", "127.0.0.1:8642", "`address` to listen on; an address other than loopback requires a login; port 0 chooses a free port")
	c.flags.StringVar(&f.publicURL, "public-url", "", "the console's `URL` in the browser, if it is behind a proxy; needs a login")
	c.flags.StringVar(&f.users, "users", "", "require a login, with the user names and password hashes in this `file`; see \"semel passwd\"")
	c.flags.StringVar(&f.header, "user-header", "", "let a proxy sign users in, and read the user's name from this `header`")
	c.flags.Func("trusted-proxies", "comma-separated IP `addresses` and networks whose -user-header is trusted", appendItems(&f.proxies))
	c.flags.Func("may-act", "with -user-header: comma-separated `names` of the users who may perform actions, or * for all users (default none: everyone is read-only)", appendItems(&f.actors))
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
