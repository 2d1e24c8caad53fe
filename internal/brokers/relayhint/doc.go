// Package relayhint holds what Semel's publishers tell a relay beyond handler.Publisher:
// their destination, the cause of a failure, and confirmations that arrive late.
package relayhint
