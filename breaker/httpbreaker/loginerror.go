package httpbreaker

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"reflect"
	"strings"
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/provider/request"
)

// loginWaitError is the reason why a request cannot get a token yet, although no login has failed.
type loginWaitError struct {
	left time.Duration

	// reason is the rate limit of the latest login, or nil if that login has succeeded.
	reason error
}

func (e *loginWaitError) Error() string {
	if e.reason != nil {
		return e.reason.Error()
	}
	return "the request is waiting for the next login"
}

// signalOfLogin returns the status and the delay of the response that has made [Config.Login] fail. It is zero if
// err has no response.
func signalOfLogin(err error) signal {
	if resp := responseIn(err); resp != nil {
		return signalOf(resp)
	}
	delay, asked := handler.RetryDelay(err)
	return signal{status: request.Status(err), delay: delay, asked: asked}
}

// responseIn returns the field Response of an error in the tree of err, or nil. It finds the *oauth2.RetrieveError
// of golang.org/x/oauth2 by reflection, so that programs without a login do not depend on that module.
func responseIn(err error) *http.Response {
	if v := reflect.Indirect(reflect.ValueOf(err)); v.Kind() == reflect.Struct {
		if field, ok := v.Type().FieldByName("Response"); ok && len(field.Index) == 1 {
			if resp, _ := reflect.TypeAssert[*http.Response](v.Field(field.Index[0])); resp != nil {
				return resp
			}
		}
	}
	switch wrapper := err.(type) { //nolint:errorlint // this function walks the tree itself
	case interface{ Unwrap() error }:
		return responseIn(wrapper.Unwrap())
	case interface{ Unwrap() []error }:
		for _, inner := range wrapper.Unwrap() {
			if resp := responseIn(inner); resp != nil {
				return resp
			}
		}
	}
	return nil
}

// loginError replaces the error of [Config.Login], whose text may quote a token or the response. status is that of
// its response, or 0.
//
// A refused login concerns every message. So it counts as a failure, which opens the breaker before a message has
// used up its quick attempts. [breaker.ErrRefused] then tells an operator to check the credentials.
func loginError(err error, status int) error {
	statusText := strings.TrimSpace(fmt.Sprintf("status %d %s", status, http.StatusText(status)))
	switch {
	case status == http.StatusBadRequest, isRefusal(status): // OAuth 2 reports invalid_client and invalid_grant with 400
		return fmt.Errorf("log in: %w: %s", breaker.ErrRefused, statusText)
	case status != 0 && !isSuccess(status):
		return errors.New("log in: " + statusText)
	}
	return errors.New("log in: " + safeReason(err))
}

// safeReason describes an error without a status.
func safeReason(err error) string {
	if network, ok := errors.AsType[*net.OpError](err); ok {
		return network.Error()
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return errTimeout.Error()
	}
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return fmt.Sprintf("the login has returned a %T, whose text may hold a secret: check the response of the token endpoint, or log the error in your own Login", err)
}
