// Uses a cluster as an application does, through etcd's unchanged Go client: it puts and gets at a fixed rate, watches, and
// keeps leases alive. It builds with each version of the client. With -mixed, it runs the load of mixed.go instead.
//
// SIGHUP ends a phase. The program then waits for the calls that began in that phase, and prints a line of
// JSON about them. The next phase runs meanwhile.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"google.golang.org/grpc/metadata"
)

const (
	timeout = 5 * time.Second
	// The client spreads its streams over the endpoints, so that each member gets some.
	streams = 8
)

type phase struct {
	running sync.WaitGroup
	// The newest revision that a put has returned.
	revision int64
	Number   int      `json:"phase"`
	Calls    int      `json:"calls"`
	Failures []string `json:"failures"`
}

var (
	lock    sync.Mutex
	current = &phase{Failures: []string{}}
	prefix  = fmt.Sprintf("steady/%d/", os.Getpid())
	// The newest revision that each watch has seen.
	seen [streams]int64
)

// fail records a failure in a phase, or in the current one if p is nil.
func fail(p *phase, what string, why interface{}) {
	lock.Lock()
	defer lock.Unlock()
	if p == nil {
		p = current
	}
	p.Failures = append(p.Failures, fmt.Sprint(what, ": ", why))
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// A limit gives a call its deadline, or none.
type limit func(context.Context) (context.Context, context.CancelFunc)

func withDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, timeout)
}

// ownStream keeps a watch from sharing its stream, which only watches with equal metadata do.
func ownStream(ctx context.Context, name interface{}) context.Context {
	return metadata.AppendToOutgoingContext(ctx, "stream", fmt.Sprint(name))
}

func begin(parent context.Context, limited limit, what string, call func(context.Context, *phase) error) {
	lock.Lock()
	defer lock.Unlock()
	p := current
	p.Calls++
	p.running.Add(1)
	go func() {
		defer p.running.Done()
		ctx, cancel := limited(parent)
		defer cancel()
		if err := call(ctx, p); err != nil {
			fail(p, what, err)
		}
	}()
}

func putAndGet(c *client, key string) {
	begin(context.Background(), withDeadline, "put", func(ctx context.Context, p *phase) error {
		response, err := c.Put(ctx, key, "v")
		lock.Lock()
		defer lock.Unlock()
		if err == nil && response.Header.Revision > p.revision {
			p.revision = response.Header.Revision
		}
		return err
	})
	begin(context.Background(), withDeadline, "get", func(ctx context.Context, _ *phase) error {
		_, err := c.Get(ctx, key)
		return err
	})
}

func watch(c *client, i int) {
	responses := c.Watch(ownStream(context.Background(), i), prefix, withPrefix())
	go func() {
		for response := range responses {
			for _, event := range response.Events {
				if event.Kv.Version > 1 {
					fail(nil, "applied twice", string(event.Kv.Key))
				}
				atomic.StoreInt64(&seen[i], event.Kv.ModRevision)
			}
		}
		fail(nil, "watch", "ended")
	}()
}

// keepLease renews a lease as a session does, on a stream of its own.
func keepLease(ctx context.Context, c *client, what string, ttl int64) {
	lessor := newLease(c)
	lease, err := lessor.Grant(ctx, ttl)
	must(err)
	renewals, err := lessor.KeepAlive(ctx, lease.ID)
	must(err)
	<-renewals
	go func() {
		for range renewals {
		}
		fail(nil, what, "lost")
	}()
}

func endPhase() *phase {
	lock.Lock()
	p := current
	current = &phase{Number: p.Number + 1, Failures: []string{}}
	lock.Unlock()
	p.running.Wait()
	end := time.Now().Add(timeout)
	for i := range seen {
		for atomic.LoadInt64(&seen[i]) < p.revision && time.Now().Before(end) {
			time.Sleep(10 * time.Millisecond)
		}
		if atomic.LoadInt64(&seen[i]) < p.revision {
			fail(p, "watch", "silent")
		}
	}
	return p
}

func startSteady(c *client, interval time.Duration, ttl int64) (end func() *phase) {
	for i := 0; i < streams; i++ {
		keepLease(context.Background(), c, "lease", ttl)
	}
	for i := range seen {
		watch(c, i)
	}
	go func() {
		for now := range time.Tick(interval) {
			putAndGet(c, fmt.Sprint(prefix, now.UnixNano()))
		}
	}()
	return endPhase
}

func main() {
	endpoints := flag.String("endpoints", "", "client URLs, separated by commas")
	user := flag.String("user", ":", "name:password")
	interval := flag.Duration("interval", 100*time.Millisecond, "time between two calls of one kind")
	ttl := flag.Int64("ttl", 10, "TTL of the leases, in seconds")
	mixed := flag.Bool("mixed", false, "run the mixed load, which has only one phase")
	flag.Parse()
	start := startSteady
	if *mixed {
		start = startMixed
		// The client would log thousands of retries per second.
		must(os.Setenv("ETCD_CLIENT_DEBUG", "fatal"))
	}
	name, password, _ := strings.Cut(*user, ":")
	c, err := connect(config{Endpoints: strings.Split(*endpoints, ","), Username: name, Password: password})
	must(err)
	end := start(c, *interval, *ttl)
	ends := make(chan os.Signal, 1)
	signal.Notify(ends, syscall.SIGHUP)
	fmt.Println("ready")
	for range ends {
		must(json.NewEncoder(os.Stdout).Encode(end()))
	}
}
