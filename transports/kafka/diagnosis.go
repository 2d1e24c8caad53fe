package kafka

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The client retries a request until its context ends, and then often returns only the context's error.
// This file finds the likely cause of such a failure, for the error's text. It decides nothing.

const (
	// diagnosisTimeout is how long a broker may take to answer a diagnosis.
	diagnosisTimeout = 3 * time.Second

	// A publisher repeats its diagnosis at most every diagnosisEvery, and quotes it for diagnosisFor.
	diagnosisEvery = time.Second
	diagnosisFor   = time.Minute

	// maxFindings bounds the brokers and partitions that a diagnosis names.
	maxFindings = 3
)

// diagnose names the brokers that do not answer, with their addresses, and the partitions of topics that lack
// a leader or a replica. It returns "" if it finds none.
func diagnose(ctx context.Context, client *kgo.Client, topics []string) string {
	ctx, cancel := context.WithTimeout(ctx, diagnosisTimeout)
	defer cancel()
	var asking sync.WaitGroup
	defer asking.Wait() // Cancelling the slower requests would close their connections.

	// All brokers are asked at once, because a silent one would use up the time. The seeds are among them,
	// because they may be reachable when no advertised address is.
	type reply struct {
		metadata *kmsg.MetadataResponse
		err      error
	}
	known := slices.Concat(client.SeedBrokers(), client.DiscoveredBrokers())
	replies := make(chan reply, len(known)) // room for all, because only the first answer is read
	for _, broker := range known {
		asking.Go(func() {
			metadata, err := requestMetadata(ctx, broker, topics)
			replies <- reply{metadata, err}
		})
	}
	var r reply
	for range known {
		r = <-replies
		if r.err == nil {
			return summarize(silentBrokers(ctx, client, r.metadata), r.metadata)
		}
	}
	return fmt.Sprintf("no broker is responding, not even the seeds %v: %v", client.OptValue(kgo.SeedBrokers), r.err)
}

// silentBrokers describes each broker of the cluster that does not answer at its advertised address.
func silentBrokers(ctx context.Context, client *kgo.Client, metadata *kmsg.MetadataResponse) []string {
	findings := make([]string, len(metadata.Brokers))
	var asking sync.WaitGroup
	for i, b := range metadata.Brokers {
		asking.Go(func() {
			if _, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, client.Broker(int(b.NodeID))); err != nil {
				findings[i] = fmt.Sprintf("broker %d is not responding at %s: %v", b.NodeID, net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))), err)
			}
		})
	}
	asking.Wait()
	slices.Sort(findings) // An unchanged text is logged less often.
	return slices.DeleteFunc(findings, func(finding string) bool { return finding == "" })
}

// summarize joins the findings about brokers with those about the partitions in metadata, the gravest first.
func summarize(ofBrokers []string, metadata *kmsg.MetadataResponse) string {
	var leaderless, lagging []string
	for _, topic := range metadata.Topics {
		for _, p := range topic.Partitions {
			switch {
			case topic.Topic == nil:
			case p.Leader < 0:
				leaderless = append(leaderless, fmt.Sprintf("partition %s/%d has no leader", *topic.Topic, p.Partition))
			case len(p.ISR) < len(p.Replicas):
				lagging = append(lagging, fmt.Sprintf("partition %s/%d has %d of %d replicas in sync", *topic.Topic, p.Partition, len(p.ISR), len(p.Replicas)))
			}
		}
	}
	slices.Sort(leaderless)
	slices.Sort(lagging)
	findings := slices.Concat(ofBrokers, leaderless, lagging)
	if more := len(findings) - maxFindings; more > 0 {
		findings = append(findings[:maxFindings], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(findings, "; ")
}

// withDiagnosis adds only text to err, so the diagnosis cannot change how err is classified.
func withDiagnosis(err error, diagnosis string) error {
	if diagnosis == "" {
		return err
	}
	return fmt.Errorf("%w (%s)", err, diagnosis)
}

// lastDiagnosis explains the outages of a publisher. A call that has timed out has no time left for a
// diagnosis, so that runs in the background, and the following failures quote it. It is safe for
// concurrent use.
type lastDiagnosis struct {
	client *kgo.Client

	mu        sync.Mutex // guards the fields below
	text      string
	madeAt    time.Time
	isRunning bool
}

// explain adds the last diagnosis to err, the failure of a record of topic, and starts the next one.
func (d *lastDiagnosis) explain(err error, topic string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	age := time.Since(d.madeAt)
	if !d.isRunning && age > diagnosisEvery {
		d.isRunning = true
		go d.renew(topic) // It ends after diagnosisTimeout, or when the client is closed.
	}
	if age > diagnosisFor {
		return err
	}
	return withDiagnosis(err, d.text)
}

func (d *lastDiagnosis) renew(topic string) {
	text := diagnose(d.client.Context(), d.client, []string{topic})
	d.mu.Lock()
	defer d.mu.Unlock()
	d.text, d.madeAt, d.isRunning = text, time.Now(), false
}
