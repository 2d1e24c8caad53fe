package request

// Extras are the options of a call that only packages dedup/calls and provider know.
type Extras struct {
	// KeyHeader is the header in which the provider of a preset, such as calls.Stripe, expects the idempotency key.
	KeyHeader string

	// AsksIfNotNeeded applies to a call with an unknown outcome whose condition has become false. The ledger
	// then asks the provider before it repeats the call.
	AsksIfNotNeeded bool
}

// ExtrasHandle holds the extras. calls.Options embeds it under an unexported alias, so [ExtrasOf] can reach
// them and the public API does not grow.
type ExtrasHandle struct{ held Extras }

func (h *ExtrasHandle) heldExtras() *Extras { return &h.held }

// ExtrasOf returns the extras of a *calls.Options.
func ExtrasOf(options interface{ heldExtras() *Extras }) *Extras { return options.heldExtras() }
