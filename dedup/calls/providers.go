package calls

import (
	"bytes"
	"slices"
	"time"

	"github.com/semel-go/semel/internal/provider/request"
)

// This file holds all facts about providers. The table in docs/guides/calls.md shows the
// lifetimes, and a test compares the two. Copies of the sources were read on 2026-12-25.
//
// A stored reply is a provider's first answer to a key, which it sends again for each repeat. Some providers
// mark such a reply with a header. If it is an error, the ledger then knows that further repeats are useless.

// Stripe returns the options for Stripe's API v1: keys last 24 hours, and the error
// type idempotency_error reports a used key. Send the key as Idempotency-Key.
//
// Stripe responds to a used key with 400, or 409 while in progress. It marks stored replies, also a
// 500. Its rate limiters reject a request before it runs, so [Options.RateLimitMeansNotDone] is
// set.
//
// Source: https://docs.stripe.com/error-low-level, 2026-12-25.
func Stripe() Options {
	return preset("Idempotency-Key", Options{KeyTTL: 24 * time.Hour, IsDuplicate: hasCode("idempotency_error"), RateLimitMeansNotDone: true})
}

// Adyen returns the options for Adyen: keys last 7 days within one region, and the
// error code 704 reports a used key. Send the key as Idempotency-Key.
//
// The status of that error is 422 or 409. Adyen documents no mark for stored replies.
//
// Source: https://docs.adyen.com/development-resources/api-idempotency, 2026-12-25.
func Adyen() Options {
	return preset("Idempotency-Key", Options{KeyTTL: 7 * 24 * time.Hour, IsDuplicate: hasCode("704")})
}

// PayPal returns the options for PayPal's Orders API v2: keys last 6 hours. Send the
// key as PayPal-Request-Id. For the Vault API, set KeyTTL to 3 hours.
//
// PayPal responds to a used key with 422 ORDER_ALREADY_CAPTURED or DUPLICATE_INVOICE_ID, or 409 while
// in progress. These codes come from third-party clients. It is not known whether PayPal marks
// stored replies.
//
// Source: PayPal-Request-Id in the reference of PayPal's server SDKs, 2026-12-25.
func PayPal() Options {
	return preset("PayPal-Request-Id", Options{KeyTTL: 6 * time.Hour, IsDuplicate: hasCode("ORDER_ALREADY_CAPTURED", "DUPLICATE_INVOICE_ID")})
}

// Mollie returns the options for Mollie: keys last 1 hour. Send the key as
// Idempotency-Key.
//
// Mollie responds to a used key with 400 for other parameters, or 409 while in progress. It marks
// stored replies.
//
// Source: https://docs.mollie.com/overview/api-idempotency, 2026-12-25.
func Mollie() Options {
	return preset("Idempotency-Key", Options{KeyTTL: time.Hour})
}

// preset adds the header of the idempotency key to o, so that package provider can refuse another one.
func preset(keyHeader string, o Options) Options {
	request.ExtrasOf(&o).KeyHeader = keyHeader
	return o
}

// hasCode matches an answer whose body holds one of the codes as a JSON string.
// It does not parse the body, which may be truncated. A false match is safe: the call
// goes to an operator.
func hasCode(codes ...string) func(error) bool {
	return func(err error) bool {
		body, _ := bodyOf(err)
		return slices.ContainsFunc(codes, func(code string) bool {
			return bytes.Contains(body, []byte(`"`+code+`"`))
		})
	}
}
