// raft-oracle hosts members of etcd's Raft library for the TypeScript program in the same directory, which owns the
// network, the disks and the judge. library.ts describes the requests and their replies.
package main

import (
	"bufio"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

var order = binary.LittleEndian

func main() {
	// The two programs take turns, so further threads would only spin.
	runtime.GOMAXPROCS(1)
	debug.SetGCPercent(800)
	in := bufio.NewReader(os.Stdin)
	var members [256]member
	var head [6]byte
	for {
		if _, err := io.ReadFull(in, head[:]); err != nil {
			return
		}
		body := make([]byte, order.Uint32(head[:]))
		_, err := io.ReadFull(in, body)
		must(err)
		reply := serve(&members[head[5]], head[4], body)
		order.PutUint32(reply, uint32(len(reply)))
		_, err = os.Stdout.Write(reply)
		must(err)
	}
}

// serve executes one request. A panic becomes the reply.
func serve(m *member, call byte, body []byte) (reply []byte) {
	defer func() {
		if reason := recover(); reason != nil {
			reply = fmt.Append([]byte{0, 0, 0, 0, 255}, reason)
		}
	}()
	argument := &pb.Message{}
	must(proto.Unmarshal(body, argument))
	// The library draws its election timeouts from here.
	rand.Reader = &m.random
	results := m.execute(call, argument)
	status := m.node.BasicStatus()
	reply = append(make([]byte, 4, 256), byte(status.RaftState), 0)
	if m.node.HasReady() {
		reply[5] = 1
	}
	reply = order.AppendUint32(reply, uint32(status.GetTerm()))
	reply = order.AppendUint32(reply, uint32(status.GetCommit()))
	for _, result := range results {
		encoded, err := proto.Marshal(result)
		must(err)
		reply = append(order.AppendUint32(reply, uint32(len(encoded))), encoded...)
	}
	return reply
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
