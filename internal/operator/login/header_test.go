package login_test

import (
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/login"
)

func TestHeader(t *testing.T) {
	t.Parallel()

	const user, proxy = "X-User", "192.0.2.7:4000"
	tests := []struct {
		name, peer string
		header     []string
		want, log  string
	}{
		{name: "Actor", peer: proxy, header: []string{user, "ann"}, want: "ann" + acts},
		{name: "Viewer", peer: proxy, header: []string{user, "Ann"}, want: "Ann" + views},
		{name: "MappedPeer", peer: "[::ffff:192.0.2.7]:4000", header: []string{user, "ann"}, want: "ann" + acts},
		{name: "MappedNetwork", peer: "198.51.100.9:4000", header: []string{user, "ann"}, want: "ann" + acts},
		{name: "Zone", peer: "[fe80::1%eth0]:4000", header: []string{user, "ann"}, want: "ann" + acts},
		{name: "Neighbour", peer: "192.0.2.8:4000", header: []string{user, "ann"}, want: "403", log: "-trusted-proxies"},
		{name: "NoPeer", peer: "@", header: []string{user, "ann"}, want: "403", log: "-trusted-proxies"},
		{name: "Forwarded", peer: "192.0.2.8:4000", header: []string{user, "ann", "X-Forwarded-For", "192.0.2.7", "X-Real-IP", "192.0.2.7"}, want: "403", log: "192.0.2.8"},
		{name: "Missing", peer: proxy, want: "403", log: "is missing"},
		{name: "Empty", peer: proxy, header: []string{user, ""}, want: "403", log: "is empty"},
		{name: "Repeated", peer: proxy, header: []string{user, "ann", user, "vera"}, want: "403", log: "several values"},
		{name: "Joined", peer: proxy, header: []string{user, "ann, vera"}, want: "403", log: "several values"},
		{name: "TooLong", peer: proxy, header: []string{user, strings.Repeat("a", 2000)}, want: "403", log: "is invalid"},
		{name: "LocalBrowserOnForeignSite", peer: "127.0.0.1:4000", header: []string{user, "ann"}, want: "421"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := &testBundle{t: t}
			header := &login.Header{Name: "x-user", Actors: []string{"ann"}, Logger: b.log.Logger(slog.LevelInfo)}
			for _, text := range []string{"192.0.2.7", "::ffff:198.51.100.0/120", "fe80::/64", "127.0.0.1"} {
				network, err := login.ParseProxy(text)
				require.NoError(t, err)
				header.Proxies = append(header.Proxies, network)
			}
			b.handler = header.Wrap(http.HandlerFunc(rights))

			require.Equal(t, tt.want, b.browser().from(tt.peer).sees(tt.header...))
			require.Contains(t, b.log.String(), tt.log)
		})
	}
}

func TestParseProxy_Refused(t *testing.T) {
	t.Parallel()

	for _, text := range []string{"", "proxy.example", "192.0.2.7:80", "192.0.2.0/33", "0.0.0.0/0", "::/0", "::ffff:0.0.0.0/96", "::ffff:192.0.2.0/24"} {
		_, err := login.ParseProxy(text)
		require.Error(t, err, text)
	}
}
