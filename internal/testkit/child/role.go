package child

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
)

// Variable tells a child process what to do. It holds the name of a [Role], a space, and the
// role's arguments as JSON. The command line would show a database's password to other users.
const Variable = "SEMEL_TEST_CHILD"

// Role names a job for which a program starts itself again. The name must not contain a space.
// A is the type of the job's arguments. They travel as JSON, so the child receives only
// exported fields.
type Role[A any] string

// Command returns a command that starts the running program in this role, with an optional
// command line. If the command cannot be prepared, starting it returns the error.
func (r Role[A]) Command(ctx context.Context, args A, commandLine ...string) *exec.Cmd {
	program, findErr := os.Executable()
	encoded, encodeErr := json.Marshal(args)
	cmd := exec.CommandContext(ctx, program, commandLine...)
	cmd.Env = append(os.Environ(), fmt.Sprintf("%s=%s %s", Variable, r, encoded))
	cmd.Err = errors.Join(findErr, encodeErr, cmd.Err)
	return cmd
}

// Args reports whether this process was started in this role, and returns its arguments.
// It panics if they are not of type A, which means that two roles share a name.
func (r Role[A]) Args() (args A, ok bool) {
	encoded, ok := strings.CutPrefix(os.Getenv(Variable), string(r)+" ")
	if !ok {
		return args, false
	}
	if err := json.Unmarshal([]byte(encoded), &args); err != nil {
		panic(fmt.Sprintf("child: read the arguments of role %q: %v", r, err))
	}
	return args, true
}

// Main returns at once unless this process was started in this role. Otherwise it calls run
// and exits, as the function [Main] does.
func (r Role[A]) Main(run func(ctx context.Context, args A) error) {
	if args, ok := r.Args(); ok {
		Main(func(ctx context.Context) error { return run(ctx, args) })
	}
}
