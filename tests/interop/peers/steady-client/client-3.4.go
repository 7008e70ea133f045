// The client of etcd 3.4.
package main

import "go.etcd.io/etcd/clientv3"

type client = clientv3.Client
type config = clientv3.Config

var connect, newLease, withPrefix = clientv3.New, clientv3.NewLease, clientv3.WithPrefix
