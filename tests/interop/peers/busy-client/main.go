// An ordinary client that holds a lock, waits for another one, watches and writes, all on one connection. Meanwhile it
// reads with short deadlines, or pauses in a large list. When the file STOP exists, it prints what it has lost as JSON.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const (
	readsPerSecond = 300
	readTimeout    = 100 * time.Millisecond
	listPause      = 8 * time.Second
)

type report struct {
	Dials, Listed, Late int64
	// How often each error has happened.
	Failures map[string]int
}

var (
	result = report{Failures: map[string]int{}}
	mutex  sync.Mutex
	ctx    = context.Background()
)

func note(what string, err error) {
	if err == nil {
		return
	}
	mutex.Lock()
	defer mutex.Unlock()
	result.Failures[what+": "+err.Error()]++
}

// pausingConn stops reading once, after the first megabyte.
type pausingConn struct {
	net.Conn
	read int
}

func (c *pausingConn) Read(into []byte) (int, error) {
	n, err := c.Conn.Read(into)
	if c.read < 1e6 && c.read+n >= 1e6 {
		time.Sleep(listPause)
	}
	c.read += n
	return n, err
}

func must[T any](value T, err error) T {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	return value
}

func main() {
	if len(os.Args) != 4 {
		fmt.Fprintln(os.Stderr, "usage: busy-client ENDPOINT reads|list STOP")
		os.Exit(2)
	}
	lists := os.Args[2] == "list"
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		atomic.AddInt64(&result.Dials, 1)
		conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
		if lists && err == nil {
			conn = &pausingConn{Conn: conn}
		}
		return conn, err
	}
	options := []grpc.DialOption{grpc.WithContextDialer(dial)}
	client := must(clientv3.New(clientv3.Config{Endpoints: os.Args[1:2], DialOptions: options, Logger: zap.NewNop()}))
	name := fmt.Sprint("lock-", os.Getpid())
	holder := must(concurrency.NewSession(client, concurrency.WithTTL(30)))
	lock := concurrency.NewMutex(holder, name)
	note("lock", lock.Lock(ctx))
	waited := make(chan error)
	go func() {
		waiter := must(concurrency.NewSession(client, concurrency.WithTTL(30)))
		request := &v3lockpb.LockRequest{Name: []byte(name), Lease: int64(waiter.Lease())}
		_, err := v3lockpb.NewLockClient(client.ActiveConnection()).Lock(ctx, request)
		waited <- err
	}()
	go func() {
		for range client.Watch(ctx, name+"-key") {
		}
		note("watch", errors.New("it has ended"))
	}()
	go every(50*time.Millisecond, func() {
		_, err := client.Put(ctx, name+"-key", "value")
		note("put", err)
	})
	fmt.Println("started")
	if lists {
		response, err := client.Get(ctx, "large/", clientv3.WithPrefix())
		note("list", err)
		if err == nil {
			result.Listed = int64(len(response.Kvs))
		}
	} else {
		go every(time.Second/readsPerSecond, func() { go read(client, ctx, nil) })
		go every(200*time.Millisecond, func() { readFirstOfMany(client) })
	}
	for _, err := os.Stat(os.Args[3]); err != nil; _, err = os.Stat(os.Args[3]) {
		time.Sleep(50 * time.Millisecond)
	}
	if !must(client.Txn(ctx).If(lock.IsOwner()).Commit()).Succeeded {
		note("lock", errors.New("it was lost"))
	}
	note("unlock", lock.Unlock(ctx))
	note("waiter", <-waited)
	mutex.Lock()
	fmt.Println(string(must(json.Marshal(result))))
}

func every(interval time.Duration, act func()) {
	for range time.Tick(interval) {
		act()
	}
}

func read(client *clientv3.Client, parent context.Context, onEnd func()) {
	limited, cancel := context.WithTimeout(parent, readTimeout)
	defer cancel()
	_, err := client.Get(limited, "key")
	if errors.Is(err, context.DeadlineExceeded) || status.Code(err) == codes.DeadlineExceeded {
		atomic.AddInt64(&result.Late, 1)
	} else if parent.Err() == nil {
		note("read", err)
	}
	if onEnd != nil {
		onEnd()
	}
}

// readFirstOfMany starts 100 reads. The first one that ends cancels the others.
func readFirstOfMany(client *clientv3.Client) {
	shared, cancel := context.WithCancel(ctx)
	defer cancel()
	for range 100 {
		go read(client, shared, cancel)
	}
	<-shared.Done()
}
