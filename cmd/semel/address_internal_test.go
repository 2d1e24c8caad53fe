package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/cmd/semel/internal/kafkaconn"
)

// The checks of addresses refuse a password in place of a host, and no form that the drivers document.
func TestAddress_Forms(t *testing.T) {
	t.Parallel()

	for dsn, valid := range map[string]bool{
		"postgres://u:p%40%2F@db.internal:5432,[::1]:5433/shop?sslmode=disable&pool_max_conns=4": true,
		"postgres://my_db/shop?user=ann@corp&password=a%3Db&options=-c%20search_path%3Dx":        true,
		"postgres:///shop?host=/cloudsql/project:region:name":                                    true,
		"host=fe80::1%eth0 user=ann@corp password='a;b://c@d' DateStyle=ISO app.tenant=7":        true,
		"host=db dbname=shop@eu":             true,
		"postgres://u:p@ss@db/shop":          false,
		"postgres://u:1?x@db/shop?sslmode=a": false,
		"host=db;user=u;password=p":          false,
		"host=db,password=p":                 false,
		"host=postgres://u:p@db/shop":        false,
	} {
		_, _, err := (&invocation{database: dsn}).config()
		require.Equal(t, valid, err == nil, dsn)
	}
	for broker, valid := range map[string]bool{
		"kafka_1": true, "b-1.example.com:9092": true, "[::1]:9092": true, "::1": true, ":9092": true,
		"user:password": false, "user:password@kafka:9092": false, "kafka://": false,
	} {
		_, err := (&kafkaconn.Flags{Brokers: broker}).Cluster()
		require.Equal(t, valid, err == nil, broker)
	}
}
