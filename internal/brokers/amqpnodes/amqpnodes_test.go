package amqpnodes_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/brokers/amqpnodes"
)

// A list of nodes passed for one odd host, or for a virtual host.
// Each documented form now gives one URL for each node.
func TestSplit_List(t *testing.T) {
	t.Parallel()

	for text, want := range map[string]string{
		"amqp://a:1,b:2/":                       "amqp://a:1/ amqp://b:2/",
		"amqp://a,b:2":                          "amqp://a amqp://b:2",
		"amqp://a:1 , 10.0.0.2/v":               "amqp://a:1/v amqp://10.0.0.2/v",
		"amqp://a/,amqp://b/":                   "amqp://a/ amqp://b/",
		"amqp://a,\n  AMQPS://b/%2F":            "amqp://a AMQPS://b/%2F",
		"amqp://a,b/v,amqp://c/v":               "amqp://a/v amqp://b/v amqp://c/v",
		"amqps://[::1]:1,[fe80::1%25eth0]/":     "amqps://[::1]:1/ amqps://[fe80::1%25eth0]/",
		"amqp://u:p,q@a,b/eu,us?heartbeat=5":    "amqp://u:p,q@a/eu,us?heartbeat=5 amqp://u:p,q@b/eu,us?heartbeat=5",
		"amqp://u:p,q@a/x,y,amqp://v:r;s@b/x,y": "amqp://u:p,q@a/x,y amqp://v:r;s@b/x,y",
		"amqp://a,b/x%40y":                      "amqp://a/x%40y amqp://b/x%40y",
		"http://u:p@a:15672,b:15672":            "http://u:p@a:15672 http://u:p@b:15672",
	} {
		nodes, err := amqpnodes.Split(text)

		require.NoError(t, err, text)
		require.Equal(t, strings.Fields(want), nodes, text)
	}
}

// The URL of one node has a comma or a semicolon in its password, virtual host or query.
// It keeps the meaning that it had before lists were read.
func TestSplit_SingleNode(t *testing.T) {
	t.Parallel()

	for _, text := range []string{
		"amqp://", "amqp:///v", "amqp://:5673", "amqp://[::1]:1/%2F", "amqp://my_host/a/b",
		"amqp://u:p,q@a/", "amqp://u:p;q@a/", "amqp://u:1,b:2@a/", "amqp://u,v:p@a", "amqp://u:p@ss,word@a", "amqp://ann@corp:p,q@a",
		"amqp://a/eu,us", "amqp://a/eu;us", "amqp://a/eu,", "amqp://a/a@b", "amqp://a/%2Cb%3A2", "amqp://a/x%2Camqp%3A%2F%2Fb",
		"amqps://a/?cacertfile=/etc/a,b/ca.pem&heartbeat=5",
	} {
		nodes, err := amqpnodes.Split(text)

		require.NoError(t, err, text)
		require.Equal(t, []string{text}, nodes)
	}
}

// A list has another separator, an empty item, or nodes that disagree.
// It is refused, and the error shows no password.
func TestSplit_Refused(t *testing.T) {
	t.Parallel()

	for want, texts := range map[string][]string{
		"separate nodes by commas": {
			"amqp://a:1;b:2/", "amqp://a;b", "amqp://a:1 b:2/", "amqp://a+b", "amqp://a,b;c",
			"amqp://a/;amqp://b/", "amqp://a/ amqp://b/", "amqp://a;amqp://b", "amqp://a/|amqp://b/", "amqp://a/amqp://b/",
			"amqp://a,/", "amqp://,a/", "amqp://a,,b/", "amqp://a,:2", "amqp://a/,", ",amqp://a/", "amqp://a/,,amqp://b/",
			"amqp://a,b/v,", "amqp://a/,amqp:///",
			"amqp://a:1,2/", "amqp://::1,::2/", "amqp://a:1,b:x/",
			"amqp://a/,b", "amqp://a:1/v,b:2", "amqp://a/v,b/v", "amqp://a/v?x=1,b:2", "a:1,amqp://b",
			"amqp://u:s3cret@a:1,u:s3cret@b:2/", "amqp://u:s3cret@a,u:s3cret@b", "amqp://u:s3cret@a:1;v@b", "amqp://u@a,u@b",
			"amqp://u:s3cret@a/v,u:s3cret@b", "amqp://u:1,s3cret/x@a", "amqp://u:1,s3cret?x@a", "amqp://u:1,s3cret#x@a",
		},
		"give a user in each URL": {"amqp://u:s3cret@a/,amqp://b/", "amqp://a/,amqp://u:s3cret@b/"},
		"the same virtual host":   {"amqp://a,amqp://b/v", "amqp://a/v,amqp://b/w"},
	} {
		for _, text := range texts {
			_, err := amqpnodes.Split(text)

			require.ErrorContains(t, err, want, text)
			require.NotContains(t, err.Error(), "s3cret")
		}
	}
}

// Each node of a list is a URL of one node, so nothing of the list is left in it.
func FuzzSplit(f *testing.F) {
	f.Add("amqp://u:p,q@a:1,[::1]:2/x,y?heartbeat=5, amqps://u:p@c/x,y")
	f.Fuzz(func(t *testing.T, text string) {
		nodes, _ := amqpnodes.Split(text)
		for _, node := range nodes {
			again, err := amqpnodes.Split(node)

			require.NoError(t, err)
			require.Equal(t, []string{node}, again)
		}
	})
}
