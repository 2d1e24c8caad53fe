// Package securekafka tests the command semel on a real Kafka with TLS, client
// certificates, OAUTHBEARER and ACLs. It has only tests.
package securekafka
