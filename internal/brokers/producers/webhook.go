package producers

// WebhookPresets returns the default endpoint of each preset of package webhook. The id of a stored
// webhook is its endpoint, a colon, and the id that the provider shows.
func WebhookPresets() []string {
	return []string{
		"adyen", "adyen-platform", "checkout", "github", "gocardless", "mollie", "mollie-classic",
		"paddle", "paypal", "razorpay", "shopify", "square", "standard", "stripe",
	}
}
