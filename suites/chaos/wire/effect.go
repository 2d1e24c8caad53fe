package wire

// The message types of a campaign.
const (
	Paid   = "paid"   // succeeds
	Doomed = "doomed" // poison: its handler writes, then fails, every time
	Flaky  = "flaky"  // fails three times of four
	Broken = "broken" // fails permanently until it is fixed
	Late   = "late"   // stored until it is fixed
)

// Effect is the payload of a message. A message with any other payload is
// poison.
type Effect struct {
	N      int // message number, in send order
	Amount int // added to the balance of its key
}
