package main

import (
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
)

// This test only decides: it listens on none of these addresses.
func TestEntrance(t *testing.T) {
	t.Parallel()

	users := filepath.Join(t.TempDir(), "users")
	require.NoError(t, os.WriteFile(users, []byte("ann:$2y$04$"+strings.Repeat("e", 53)), 0o600))
	const header = "-user-header X-User -trusted-proxies 192.0.2.7,2001:db8::/32"

	tests := []struct{ name, args, refusal, warning string }{
		{name: "Loopback", args: "-by ann"},
		{name: "LoopbackWithUsers", args: "-users USERS"},
		{name: "BeyondWithoutLogin", args: "-listen :8642 -by ann", refusal: "need a login"},
		{name: "ReadOnlyIsNoLogin", args: "-listen 192.0.2.1:8642 -read-only", refusal: "need a login"},
		{name: "PublicURLIsNoLogin", args: "-listen [::]:8642 -public-url https://ops.example", refusal: "need a login"},
		{name: "BeyondWithUsers", args: "-listen :8642 -users USERS", warning: "plain HTTP"},
		{name: "BeyondWithHeader", args: "-listen 192.0.2.1:8642 " + header, warning: "plain HTTP"},
		{name: "BeyondWithTLS", args: "-listen :8642 -users USERS -public-url https://ops.example/semel"},
		{name: "PlainProxy", args: "-users USERS -public-url http://ops.example", warning: "plain HTTP"},
		{name: "ProxyWithoutLogin", args: "-by ann -public-url https://ops.example", refusal: "-public-url needs a login"},
		{name: "ReadOnlyProxyWithoutLogin", args: "-read-only -public-url https://ops.example", refusal: "-public-url needs a login"},
		{name: "NoPort", args: "-listen 192.0.2.1 -users USERS", refusal: "not an address with a port"},
		{name: "ByWithUsers", args: "-users USERS -by ann", refusal: "-by cannot be combined with a login"},
		{name: "ByWithHeader", args: header + " -by ann", refusal: "-by cannot be combined with a login"},
		{name: "BothLogins", args: header + " -users USERS", refusal: "either"},
		{name: "UnsetVariable", args: "-users=", refusal: "must not be empty"},
		{name: "HeaderWithoutProxies", args: "-user-header X-User -trusted-proxies=", refusal: "needs -trusted-proxies"},
		{name: "ActorsWithoutHeader", args: "-users USERS -may-act ann", refusal: "need -user-header"},
		{name: "ProxyByName", args: header + ",proxy.example", refusal: `"proxy.example": not an IP address`},
		{name: "BadHeader", args: header + " -user-header X-User:", refusal: "not the name of a header"},
		{name: "SecretHeader", args: header + " -user-header authorization", refusal: "holds a secret"},
		{name: "BadPublicURL", args: "-public-url ops.example", refusal: "-public-url: not an address"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			c := newInvocation("semel console", io.Discard, io.Discard)
			flags := declareEntrance(c)
			require.NoError(t, c.parse(strings.Fields(strings.Replace(tt.args, "USERS", users, 1))))
			var log testkit.Log

			_, err := flags.entrance(t.Context(), c, log.Logger(slog.LevelWarn))

			if tt.refusal != "" {
				require.ErrorContains(t, err, tt.refusal)
				require.Equal(t, 2, exitCode(err))
				return
			}
			require.NoError(t, err)
			require.Contains(t, log.String(), tt.warning)
			require.Equal(t, tt.warning == "", log.String() == "")
		})
	}
}
