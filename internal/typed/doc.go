// Package typed has the code that packages jobs and provider share, so that neither imports the other. That is
// the check that a type survives JSON, the call of an optional Validate method, and the sealed handler of a call
// or a read.
package typed
