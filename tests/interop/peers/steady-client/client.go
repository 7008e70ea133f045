// The client of etcd 3.5 and later.
package main

import clientv3 "go.etcd.io/etcd/client/v3"

type client = clientv3.Client
type config = clientv3.Config

var connect, newLease, withPrefix = clientv3.New, clientv3.NewLease, clientv3.WithPrefix
