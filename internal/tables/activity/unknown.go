package activity

import "strings"

// WhyNotFound explains a search for an id or a key that found nothing. The console and the command share it.
const WhyNotFound = "it is unknown or purged, is still waiting in the broker, or is among lost database commits; " +
	"or it is the key or correlation id of handled messages without calls, which only a consumer with Config.Activity = inbox.ActivityAll records"

// PrefixHint returns a clause to append when an id was not found, or "" if the id has a prefix.
// The id of a webhook's message begins with its endpoint's name. But an operator often has only the
// id that the provider shows, which lacks that prefix.
func PrefixHint(id string) string {
	if strings.Contains(id, ":") {
		return ""
	}
	return "; a webhook's id begins with the name of its endpoint, as in stripe:evt_1"
}
