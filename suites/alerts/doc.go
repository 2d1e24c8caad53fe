// Package alerts tests telemetry/prometheus/alerts.yml with a real Prometheus, which scrapes the
// real commands. Run it with ".ci/run test-alerts".
//
// The tests are not in that module, because it may import only what its required library has.
package alerts
