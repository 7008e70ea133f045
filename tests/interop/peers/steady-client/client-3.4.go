// The client of etcd 3.4.
package main

import (
	"time"

	"go.etcd.io/etcd/clientv3"
)

type client = clientv3.Client
type config = clientv3.Config

var connect, newLease, withPrefix = clientv3.New, clientv3.NewLease, clientv3.WithPrefix

func startMixed(*client, time.Duration, int64) func() *phase {
	panic("-mixed needs the client of 3.5 or later, which has a call to log in")
}
