version: "2"
sql:
  - engine: postgresql
    schema: schema.sql
    queries: query.sql
    gen:
      go: { package: store, out: sqlcpgx/store, sql_package: pgx/v5 }
  - engine: postgresql
    schema: schema.sql
    queries: query.sql
    gen:
      go: { package: store, out: sqlcsql/store, sql_package: database/sql }
