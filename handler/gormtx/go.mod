module github.com/semel-go/semel/handler/gormtx

go 1.26.0

require (
	github.com/jackc/pgx/v5 v5.14.1
	github.com/semel-go/semel v0.0.0-20270110022218-b6638a821017
	github.com/stretchr/testify v1.12.1
	gorm.io/gorm v1.25.1 // earlier versions reorder the callbacks of a write if there are more than 12
)

require (
	github.com/cenkalti/backoff/v4 v4.3.0 // indirect
	github.com/google/uuid v1.6.0 // indirect
	github.com/jackc/pgpassfile v1.0.0 // indirect
	github.com/jackc/pgservicefile v0.0.0-20240606120523-5a60cdf6a761 // indirect
	github.com/jackc/puddle/v2 v2.2.4 // indirect
	github.com/jinzhu/inflection v1.0.0 // indirect
	github.com/jinzhu/now v1.1.5 // indirect
	github.com/sony/gobreaker/v2 v2.4.0 // indirect
	go.yaml.in/yaml/v3 v3.0.5 // indirect
	golang.org/x/sync v0.23.0 // indirect
	golang.org/x/text v0.42.0 // indirect
)

replace github.com/semel-go/semel => ../..
