package main

import (
	"context"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
)

// dbosSide shares one pool between the system database and the data source. DBOS then
// records the step in the transaction of the update, which saves a commit.
func dbosSide() side {
	return side{
		name:     "peers.dbos",
		modules:  []string{"github.com/dbos-inc/dbos-transact-golang"},
		settings: "RunWorkflow without a queue, the message id as workflow id, RunAsTransaction on the system database's pool",
		timed:    "store the workflow and its input; update, record the step, commit; record the workflow's result",
		poll:     1,
		match:    semelStored(1, 1).name,
		start:    startDBOS,
	}
}

func startDBOS(ctx context.Context, db *database) (deliverFunc, error) {
	app, err := dbos.NewContext(ctx, dbos.Config{
		AppName:            "peers",
		ApplicationVersion: "1",
		SystemDBPool:       db.pool,
		DatabaseSchema:     db.schema,
		Logger:             errorLogger(),
	})
	if err != nil {
		return nil, err
	}
	db.stop = func(context.Context) error { return dbos.Shutdown(app, stopTimeout) }
	source, err := dbos.NewDataSource(app, db.pool, dbos.WithDataSourceSchema(db.schema))
	if err != nil {
		return nil, err
	}
	workflow := func(ctx dbos.Context, p payment) (bool, error) {
		return dbos.RunAsTransaction(ctx, source, func(ctx context.Context, tx dbos.Tx) (bool, error) {
			_, err := tx.Exec(ctx, updateAccount, p.Account)
			return err == nil, err
		})
	}
	dbos.RegisterWorkflow(app, workflow)
	return oneByOne(func(_ context.Context, p payment) error {
		handle, err := dbos.RunWorkflow(app, workflow, p, dbos.WithWorkflowID(p.ID))
		if err != nil {
			return err
		}
		_, err = handle.GetResult()
		return err
	}), dbos.Launch(app)
}
