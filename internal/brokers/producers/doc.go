// Package producers reads the times and headers that other producers write.
package producers
