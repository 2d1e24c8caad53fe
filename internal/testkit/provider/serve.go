package provider

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// Main runs the simulator. It parses the flags, prints its address as the first
// line, and serves until ctx ends. Other programs call it to act as the
// provider.
func Main(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) error {
	flags := flag.NewFlagSet("provider", flag.ContinueOnError)
	flags.SetOutput(stderr)
	var c Config
	addr := flags.String("addr", "127.0.0.1:0", "listen address, loopback only; port 0 picks a free port")
	path := flags.String("ledger", "", "file of calls and effects; created if missing")
	script := flags.String("script", "", fmt.Sprintf("faults of the first calls, comma-separated; an empty item is no fault: %v", AllFaults()))
	chance := flags.String("chance", "", "fault probabilities for later calls: silent=0.1,reset-after=0.05")
	flags.DurationVar(&c.Faults.LateBy, "late-by", time.Second, "how long late work takes")
	flags.StringVar(&c.Faults.Secret, "secret", "", "required bearer token; empty disables the check")
	flags.IntVar(&c.Access.TokenUses, "token-uses", 0, "require a token from POST /token, and revoke it after so many requests; 0 requires none")
	flags.IntVar(&c.Access.MaxRate, "max-rate", 0, "calls and queries to accept in any second; 0 is no limit")
	flags.DurationVar(&c.KeyTTL, "key-ttl", 24*time.Hour, "how long idempotency keys are remembered")
	flags.DurationVar(&c.MaxWait, "patience", time.Minute, "maximum time between the arrival of a call and its work")
	attended := flags.Bool("attended", false, "exit when standard input closes")
	flags.Uint64Var(&c.Seed, "seed", 1, "seed for random faults")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if *path == "" {
		return errors.New("-ledger is empty: name a file")
	}
	if *script != "" {
		for fault := range strings.SplitSeq(*script, ",") {
			c.Faults.Script = append(c.Faults.Script, Fault(fault))
		}
	}
	var err error
	c.Faults.Chance, err = parseChance(*chance)
	if err != nil {
		return err
	}
	if *attended {
		attending, left := context.WithCancel(ctx)
		defer left()
		ctx = attending
		go func() {
			_, _ = io.Copy(io.Discard, stdin)
			left()
		}()
	}
	p, err := New(*path, c)
	if err != nil {
		return err
	}
	return errors.Join(Serve(ctx, *addr, p, stdout), p.Close())
}

func parseChance(list string) (map[Fault]float64, error) {
	if list == "" {
		return nil, nil
	}
	chance := map[Fault]float64{}
	for item := range strings.SplitSeq(list, ",") {
		fault, text, _ := strings.Cut(item, "=")
		number, err := strconv.ParseFloat(text, 64)
		if err != nil {
			return nil, fmt.Errorf("-chance: %q is not like silent=0.1", item)
		}
		chance[Fault(fault)] = number
	}
	return chance, nil
}

// Serve serves p on a loopback address until ctx ends. It prints the address as
// the first line of stdout.
func Serve(ctx context.Context, addr string, p *Provider, stdout io.Writer) error {
	host, _, err := net.SplitHostPort(addr)
	if ip := net.ParseIP(host); err == nil && (ip == nil || !ip.IsLoopback()) {
		err = fmt.Errorf("%q is not an address of the loopback interface", host)
	}
	if err != nil {
		return fmt.Errorf("listen: %w", err)
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", addr)
	if err != nil {
		return fmt.Errorf("listen: %w", err)
	}
	fmt.Fprintln(stdout, listener.Addr())
	server := &http.Server{Handler: p, ReadHeaderTimeout: 10 * time.Second}
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		<-ctx.Done()
		_ = server.Close() // no graceful shutdown: clients must handle resets
	}()
	err = server.Serve(listener)
	if ctx.Err() == nil {
		return fmt.Errorf("serve: %w", err)
	}
	<-closed
	return nil
}
