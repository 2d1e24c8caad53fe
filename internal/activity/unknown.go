package activity

// WhyNotFound explains a search for an id or a key that found nothing. The console and the command share it.
const WhyNotFound = "it is unknown or purged, or it is the key or correlation id of handled messages, " +
	"which only a consumer with Config.Activity = inbox.ActivityAll records"
