package main

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/stdlib"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"
	"gorm.io/gorm/logger"
)

// gormSide follows https://gorm.io/docs/performance.html.
func gormSide() side {
	return side{
		name:     "peers.gorm",
		modules:  []string{"gorm.io/gorm", "gorm.io/driver/postgres"},
		settings: "SkipDefaultTransaction, statements prepared by pgx, no logger, one transaction per message",
		timed:    "look up the id, insert it, update, commit",
		poll:     1,
		match:    semelSingle().name,
		start:    startGORM,
	}
}

type handledMessage struct {
	ID        string `gorm:"primaryKey;type:uuid"`
	CreatedAt time.Time
}

func startGORM(ctx context.Context, db *database) (deliverFunc, error) {
	conns := stdlib.OpenDBFromPool(db.pool)
	db.stop = func(context.Context) error { return conns.Close() }

	// GORM also advises PrepareStmt. It was slower here: pgx already caches statements.
	orm, err := gorm.Open(postgres.New(postgres.Config{Conn: conns}), &gorm.Config{SkipDefaultTransaction: true, Logger: logger.Discard})
	if err != nil {
		return nil, err
	}
	if err := orm.WithContext(ctx).Migrator().CreateTable(&handledMessage{}); err != nil {
		return nil, err
	}
	return oneByOne(func(ctx context.Context, p payment) error {
		return orm.WithContext(ctx).Transaction(func(tx *gorm.DB) error {
			found := tx.Select("id").Find(&handledMessage{}, "id = ?", p.ID)
			if found.Error != nil || found.RowsAffected > 0 {
				return found.Error
			}
			if err := tx.Create(&handledMessage{ID: p.ID}).Error; err != nil {
				return err
			}
			return tx.Exec(updateAccount, p.Account).Error
		})
	}), nil
}
