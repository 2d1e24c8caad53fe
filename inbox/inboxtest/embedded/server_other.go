//go:build !unix

package embedded

import "errors"

func start(string) (url string, stop func(), err error) {
	return "", nil, errors.New("the embedded server needs a Unix system")
}
