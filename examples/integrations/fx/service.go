// Package fx shows how go.uber.org/fx starts and stops a service.
package fx

import (
	"context"
	"time"

	"go.uber.org/fx"

	"github.com/semel-go/semel"
)

// RunService is an option for fx.New. Another option must provide the *semel.Service.
func RunService() fx.Option {
	return fx.Options(
		fx.StopTimeout(28*time.Second), // above ShutdownTimeout; fx's default is 15 s
		fx.Invoke(func(lifecycle fx.Lifecycle, app fx.Shutdowner, service *semel.Service) {
			ctx, stop := context.WithCancel(context.Background()) // the context of a start hook ends too early
			done := make(chan error, 1)
			run := func() {
				err := service.Run(ctx)
				done <- err
				if err != nil {
					_ = app.Shutdown(fx.ExitCode(1))
				}
			}
			lifecycle.Append(fx.StartStopHook(func() { go run() }, func() error { stop(); return <-done }))
		}),
	)
}
