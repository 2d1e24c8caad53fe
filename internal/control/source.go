package control

// SourceDownError is the error of a source's method Backlog while the source cannot get all
// its messages. Any other error of that method says only that the count has failed.
type SourceDownError struct{ Err error }

func (e *SourceDownError) Error() string { return e.Err.Error() }

func (e *SourceDownError) Unwrap() error { return e.Err }
