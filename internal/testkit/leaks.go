package testkit

import (
	"time"

	"go.uber.org/goleak"

	"github.com/semel-go/semel/internal/testkit/services"
)

// leakTimeout is how long goroutines may take to end after the last test.
const leakTimeout = Timeout

// VerifyTestMain is [goleak.VerifyTestMain] for a busy machine. That function waits only half
// a second, which a connection that is still closing can exceed. It runs the tests with [services.Run].
func VerifyTestMain(m goleak.TestingM) { goleak.VerifyTestMain(patient{m}) }

type patient struct{ goleak.TestingM }

func (m patient) Run() int {
	status := services.Run(m.TestingM)
	for end := time.Now().Add(leakTimeout); status == 0 && time.Now().Before(end); {
		if goleak.Find() == nil { // each call waits for a while
			break
		}
	}
	return status
}
