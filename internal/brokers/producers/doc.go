// Package producers knows the formats that producers of messages use. It reads the times and headers that
// other programs write. It also has the forms of the ids of Semel's own timers and of stored webhooks.
package producers
