package misread_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/misread"
)

func TestBrokerURL(t *testing.T) {
	t.Parallel()

	for url, isMisread := range map[string]bool{
		"amqp://": false,
		"amqps://u:p%2F@[::1]:5671/%2F?heartbeat=5": false,
		"amqp://u:p@ss@mq/a@b":                      false,
		"amqp://mq/a%40b":                           false,
		"amqp://u:p@mq:/":                           false,
		"amqps://mq/?certfile=/run/credentials/shop@1.service/cert.pem&keyfile=/run/credentials/shop@1.service/key.pem": false,

		"amqp://u:/p@mq:5672":       true,
		"amqp://u:/p+q=@mq":         true,
		"amqp://u:12/p@mq":          true,
		"amqp://u:1?p@mq/":          true,
		"amqp://u:1#p@mq":           true,
		"amqp://u:p@ss/word@mq/":    true,
		"amqp://mq/&password=p":     true,
		"amqp://u:p@a,amqp://u:p@b": true,
		"amqp:/u:p@mq/":             true,
	} {
		require.Equal(t, isMisread, misread.BrokerURL(url), url)
	}
}

func TestURL(t *testing.T) {
	t.Parallel()

	for url, isMisread := range map[string]bool{
		"https://shop.example:8443/@ann/hook?mail=a@b.example&next=https://c/d": false,
		"https://proxy.example/to/https%3A%2F%2Fshop.example%2F%40ann":          false,
		"https://proxy.example/to/https://shop.example/%40ann":                  false,
		"https://दुकान.example/hook":                                            false,
		"https://u:p@shop.example:/hook":                                        false,

		"https://u:/p@shop.example/hook":          true,
		"https://shop.example/hook # production":  true,
		"https://shop.example/a,https://u:p@b/ab": true,
	} {
		require.Equal(t, isMisread, misread.URL(url), url)
	}
}

func TestCheckPool(t *testing.T) {
	t.Parallel()

	for text, isMisread := range map[string]bool{
		"": false,
		"postgres://u:p%40%2F@db:5432,[::1]:5433/shop?sslmode=disable":     false,
		"postgres://u:p?q#r@db/shop@eu":                                    false,
		"postgres://db/shop?user=ann@corp&sslkey=/run/shop@1.service/key":  false,
		"postgres://u:p@db?sslrootcert=/run/shop@1.service/ca.pem":         false,
		"postgres://ann%40server:p@server.example/shop":                    false,
		"postgres://ann:@/shop?host=/cloudsql/project:region:name":         false,
		"postgres://u:p@db:/shop?application_name=ann@corp":                false,
		"postgres:///shop?host=/cloudsql/project:region:name":              false,
		"host=project:region:name user=ann@corp.iam password='a;b://c@d/'": false,

		"postgres://u:/p@db?sslmode=require": true,
		"postgres://u:/p@db/shop":            true,
		"postgresql://u:12/p@db:5432":        true,
		"postgres://u:p@ss@db/shop":          true,
		"postgres://u:p@ss/word@db/shop?":    true,
	} {
		require.Equal(t, isMisread, misread.CheckPool(text) != nil, text)
	}
}
