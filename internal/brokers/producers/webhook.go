package producers

// WebhookPresets returns the default endpoint name of each provider for which package webhook has a preset.
// The id of a stored webhook is its endpoint name, a colon, and the id that the provider shows. Package
// history tries each name to find a webhook by the provider's id alone.
func WebhookPresets() []string {
	return []string{
		"adyen", "adyen-platform", "checkout", "github", "gocardless", "mollie", "mollie-classic",
		"paddle", "paypal", "razorpay", "shopify", "square", "standard", "stripe",
	}
}
