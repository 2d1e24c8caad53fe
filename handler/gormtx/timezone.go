package gormtx

import (
	"context"
	"database/sql"
	"fmt"
	"reflect"
	"strings"
	"sync/atomic"
	"time"

	"gorm.io/gorm"

	"github.com/semel-go/semel/internal/txscope"
)

// zoneOf returns nil unless the connection string of db has a time zone. Its effect depends on the version
// of GORM's driver, so the result asks the pool. It does so at a handler's first statement, because a
// service must start while its database is unavailable.
//
// A pool without a connection string is never asked. It may share the connections that the handlers hold.
func zoneOf(db *gorm.DB, pool *sql.DB) txscope.ZoneFunc {
	if dsn := strings.ToLower(connectionString(db)); !strings.Contains(dsn, "timezone") && !strings.Contains(dsn, "time_zone") {
		return nil
	}
	var known atomic.Pointer[txscope.Zone]
	return func(ctx context.Context) (*txscope.Zone, error) {
		if zone := known.Load(); zone != nil {
			return zone, nil
		}
		var setting string
		var sample time.Time
		err := pool.QueryRowContext(ctx, `SELECT pg_catalog.current_setting('TimeZone'), timestamp '2000-01-01'`).Scan(&setting, &sample)
		if err != nil {
			return nil, fmt.Errorf("read the time zone of GORM's pool: %w", err)
		}
		zone := &txscope.Zone{Setting: setting, Location: sample.Location()}
		known.Store(zone)
		return zone, nil
	}
}

// connectionString reads the field DSN of the dialector. An import of the driver would force its version on users.
func connectionString(db *gorm.DB) string {
	dialector := reflect.Indirect(reflect.ValueOf(db.Dialector))
	if dialector.Kind() != reflect.Struct {
		return ""
	}
	field, found := dialector.Type().FieldByName("DSN")
	if !found {
		return ""
	}
	dsn, err := dialector.FieldByIndexErr(field.Index)
	if err != nil {
		return ""
	}
	return dsn.String()
}
