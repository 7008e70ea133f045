// The mixed load: several kinds of calls with and without a deadline, sessions, quiet watches, lock waiters and
// candidates. Each of them runs with and without WithRequireLeader.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"math/rand"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

const (
	// At the end, calls without a deadline get this long. It covers the client's backoff before a new connection.
	patience = 25 * time.Second
	// The lease of a lock outlasts each fault, so that only a failed wait ends a waiter.
	lockTTL = 600
)

type action func(context.Context) error

func errorOf(_ interface{}, err error) error { return err }

func mixedCalls(c *client) map[string]action {
	key := prefix + "key"
	calls := map[string]action{
		"put":           func(ctx context.Context) error { return errorOf(c.Put(ctx, key, "v")) },
		"get":           func(ctx context.Context) error { return errorOf(c.Get(ctx, key)) },
		"read-only txn": func(ctx context.Context) error { return errorOf(c.Txn(ctx).Then(clientv3.OpGet(key)).Commit()) },
		"grant":         func(ctx context.Context) error { return errorOf(c.Grant(ctx, lockTTL)) },
	}
	if c.Username != "" {
		calls["login"] = func(ctx context.Context) error { return errorOf(c.Authenticate(ctx, c.Username, c.Password)) }
	}
	return calls
}

// despiteNewToken runs open on a stream of its own, and again on a new one if that is refused in the first seconds. A member
// of etcd may not yet know the token that another one has just issued.
func despiteNewToken(ctx context.Context, open action) error {
	for end := time.Now().Add(4 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		err := open(ownStream(ctx, rand.Int63()))
		if err == nil || !strings.Contains(err.Error(), "invalid auth token") || time.Now().After(end) {
			return err
		}
	}
}

// quietWatch watches a key that does not change. The returned check writes it, and expects the event.
func quietWatch(ctx context.Context, c *client, key string) action {
	var responses clientv3.WatchChan
	must(despiteNewToken(ctx, func(ctx context.Context) error {
		responses = c.Watch(ctx, key, clientv3.WithCreatedNotify())
		created := <-responses
		return created.Err()
	}))
	return func(ctx context.Context) error {
		if _, err := c.Put(ctx, key, "v"); err != nil {
			return err
		}
		response := <-responses
		for response.IsProgressNotify() {
			response = <-responses
		}
		if response.Err() == nil && len(response.Events) == 0 {
			return errors.New("no event")
		}
		return response.Err()
	}
}

// A contest returns how a session takes its turn at a key, and how it gives that up.
type contest func(session *concurrency.Session, key string) (take, release action)

func lockWaiter(ctx context.Context, c *client, key string) action {
	return waitInQueue(ctx, c, key, func(session *concurrency.Session, key string) (action, action) {
		mutex := concurrency.NewMutex(session, key)
		return mutex.Lock, mutex.Unlock
	})
}

func candidate(ctx context.Context, c *client, key string) action {
	return waitInQueue(ctx, c, key, func(session *concurrency.Session, key string) (action, action) {
		election := concurrency.NewElection(session, key)
		return func(ctx context.Context) error { return election.Campaign(ctx, "v") }, election.Resign
	})
}

// waitInQueue waits behind another session. The returned check lets that one leave, and expects the waiter to follow it.
func waitInQueue(ctx context.Context, c *client, key string, enter contest) action {
	holder, err := concurrency.NewSession(c, concurrency.WithTTL(lockTTL))
	must(err)
	waiter, err := concurrency.NewSession(c, concurrency.WithTTL(lockTTL))
	must(err)
	hold, release := enter(holder, key)
	must(hold(ctx))
	wait, _ := enter(waiter, key)
	result := make(chan error, 1)
	go func() { result <- despiteNewToken(ctx, wait) }()
	for queued := int64(0); queued < 2; time.Sleep(5 * time.Millisecond) {
		if len(result) > 0 {
			log.Fatal("the wait for a held lock has ended: ", <-result)
		}
		response, err := c.Get(ctx, key+"/", withPrefix())
		must(err)
		queued = response.Count
	}
	return func(ctx context.Context) error {
		if err := release(ctx); err != nil {
			return err
		}
		select {
		case err := <-result:
			return err
		case <-ctx.Done():
			return errors.New("still waits")
		}
	}
}

func startMixed(c *client, interval time.Duration, ttl int64) (end func() *phase) {
	all, cancel := context.WithCancel(context.Background())
	starter := func(ctx context.Context, limited limit, what string, run action) func() {
		return func() { begin(ctx, limited, what, func(ctx context.Context, _ *phase) error { return run(ctx) }) }
	}
	var calls, checks []func()
	for option, ctx := range map[string]context.Context{"": all, ", WithRequireLeader": clientv3.WithRequireLeader(all)} {
		for name, call := range mixedCalls(c) {
			calls = append(calls,
				starter(ctx, withDeadline, name+option, call),
				starter(ctx, context.WithCancel, name+", no deadline"+option, call))
		}
		// The client chooses the member of a stream. With this many, each member is likely to get one of each kind.
		count := 3*len(c.Endpoints()) - 2
		for i := 0; i < count; i++ {
			keepLease(context.WithoutCancel(ctx), c, "session"+option, ttl)
			// With its login, a session takes three calls. Without a fourth, all sessions would get the same member of three.
			if c.Username != "" {
				must(errorOf(c.Get(ctx, prefix)))
			}
		}
		for name, open := range map[string]func(context.Context, *client, string) action{"quiet watch": quietWatch, "lock waiter": lockWaiter, "candidate": candidate} {
			for i := 0; i < count; i++ {
				check := open(ctx, c, fmt.Sprint(prefix, len(checks)))
				checks = append(checks, starter(all, context.WithCancel, name+option, check))
			}
		}
	}
	ticker := time.NewTicker(interval / time.Duration(len(calls)))
	go func() {
		for {
			// The client takes its endpoints in turn, so a fixed order would tie each kind of call to one member.
			for _, i := range rand.Perm(len(calls)) {
				<-ticker.C
				calls[i]()
			}
		}
	}()
	return func() *phase {
		ticker.Stop()
		time.AfterFunc(patience, cancel)
		for _, check := range checks {
			check()
		}
		return endPhase()
	}
}
