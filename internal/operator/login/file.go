package login

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
)

const maxFile = 1 << 20

// file is the file of users. It is read for each request, because its metadata may not show a change: a
// mounted secret is replaced through a new link, and two quick edits can have the same size and time.
type file struct {
	path   string
	logger *slog.Logger

	// changed receives the users of each new content, even if another line of it is invalid.
	changed func(users)

	// mu guards the fields below. It is held while the file is read, so that an
	// older content never replaces a newer one.
	mu      sync.Mutex
	content string // the last valid text of the file
	users   users  // the users in content

	// failure is the last logged error, or "" if the last read succeeded.
	failure string
}

// current returns the users, or false while the file is unusable. The last valid
// content is no substitute, because the failed edit may have removed a user.
func (f *file) current(ctx context.Context) (users, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.load(ctx); err != nil {
		if f.failure != err.Error() {
			f.logger.ErrorContext(ctx, "cannot load the users file: refusing all requests", slog.String("error", err.Error()))
		}
		f.failure = err.Error()
		return nil, false
	}
	f.failure = ""
	return f.users, true
}

// load reads the file, and parses it if its text has changed or the last read has failed.
func (f *file) load(ctx context.Context) error {
	content, err := f.read()
	if err != nil {
		return fmt.Errorf("read the users file: %w", err)
	}
	if f.users != nil && content == f.content && f.failure == "" {
		return nil
	}
	all, err := parseUsers(content)
	f.changed(all)
	if err != nil {
		return fmt.Errorf("read the users file %s: %w", f.path, err)
	}
	f.content, f.users = content, all
	actors := 0
	for _, u := range all {
		if u.mayAct {
			actors++
		}
	}
	f.logger.InfoContext(ctx, "users file loaded", slog.Int("may_act", actors), slog.Int("may_view", len(all)-actors))
	return nil
}

func (f *file) read() (string, error) {
	info, err := os.Stat(f.path)
	switch {
	case err != nil:
		return "", errors.Unwrap(err) // omits the path: by mistake, it may be a user's line with its hash
	case !info.Mode().IsRegular():
		return "", fmt.Errorf("%s is not a regular file", f.path)
	case info.Size() > maxFile:
		return "", fmt.Errorf("%s is larger than %d bytes", f.path, maxFile)
	}
	content, err := os.ReadFile(f.path)
	return string(content), err
}
