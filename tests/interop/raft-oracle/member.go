package main

import (
	"encoding/json"
	"io"
	"log"
	"math/rand/v2"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// The calls, in the order of `Call` in library.ts.
const (
	callStart = iota
	callOffer
	callTick
	callCampaign
	callStep
	callRead
	callTransfer
	callUnreachable
	callSnapshotSent
	callForget
	callReady
	callAppended
	callChange
	callApplied
	callCompact
)

// member is one RawNode with its storage. It uses only the public interface of the library.
type member struct {
	*raft.MemoryStorage
	node   *raft.RawNode
	random rand.ChaCha8
	// offered is the snapshot for members that lag behind, or nil.
	offered *pb.Snapshot
	// appends and applies are the unfinished batches, the oldest first.
	appends, applies []*pb.Message
}

// quiet logs nothing, but still panics.
type quiet struct{ *raft.DefaultLogger }

func (quiet) Infof(string, ...any) {}

var logger = quiet{&raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}}

func (m *member) Snapshot() (*pb.Snapshot, error) {
	if m.offered == nil {
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	return m.offered, nil
}

// execute ignores the errors of inputs, which only say that the library has dropped one.
func (m *member) execute(call byte, argument *pb.Message) []*pb.Message {
	switch call {
	case callStart:
		m.start(argument)
	case callOffer:
		m.offered = argument.GetSnapshot()
		if raft.IsEmptySnap(m.offered) {
			m.offered = nil
		}
	case callTick:
		m.node.Tick()
	case callCampaign:
		_ = m.node.Campaign()
	case callStep:
		_ = m.node.Step(argument)
	case callRead:
		m.node.ReadIndex(argument.GetContext())
	case callTransfer:
		m.node.TransferLeader(argument.GetTo())
	case callUnreachable:
		m.node.ReportUnreachable(argument.GetTo())
	case callSnapshotSent:
		outcome := raft.SnapshotFinish
		if argument.GetReject() {
			outcome = raft.SnapshotFailure
		}
		m.node.ReportSnapshot(argument.GetTo(), outcome)
	case callForget:
		_ = m.node.ForgetLeader()
	case callReady:
		return m.ready()
	case callAppended:
		return m.finishAppend()
	case callChange:
		state := m.node.ApplyConfChange(decodeChange(argument.GetEntries()[0]))
		return []*pb.Message{{Type: pb.MsgSnap.Enum(), Snapshot: &pb.Snapshot{Metadata: &pb.SnapshotMetadata{ConfState: state}}}}
	case callApplied:
		must(m.node.Step(m.applies[0].GetResponses()[0]))
		m.applies = m.applies[1:]
	case callCompact:
		must(m.Compact(argument.GetIndex()))
	}
	return nil
}

// start takes the content of the disk. The context has the settings as JSON, and the hint is a random seed.
func (m *member) start(disk *pb.Message) {
	*m = member{MemoryStorage: raft.NewMemoryStorage()}
	var seed [32]byte
	order.PutUint64(seed[:], disk.GetRejectHint())
	m.random.Seed(seed)
	if !raft.IsEmptySnap(disk.GetSnapshot()) {
		must(m.ApplySnapshot(disk.GetSnapshot()))
	}
	must(m.SetHardState(&pb.HardState{Term: disk.Term, Vote: disk.Vote, Commit: disk.Commit}))
	must(m.Append(disk.GetEntries()))
	config := raft.Config{ID: disk.GetTo(), Storage: m, Applied: disk.GetIndex(), AsyncStorageWrites: true, Logger: logger}
	must(json.Unmarshal(disk.GetContext(), &config))
	node, err := raft.NewRawNode(&config)
	must(err)
	m.node = node
}

// ready returns the next batch as messages. A read state is a response without a receiver.
func (m *member) ready() []*pb.Message {
	batch := m.node.Ready()
	var results []*pb.Message
	for _, message := range batch.Messages {
		switch message.GetType() {
		case pb.MsgStorageAppend:
			m.appends = append(m.appends, message)
		case pb.MsgStorageApply:
			m.applies = append(m.applies, message)
		}
		results = append(results, message)
	}
	for _, read := range batch.ReadStates {
		results = append(results, &pb.Message{Type: pb.MsgReadIndexResp.Enum(), Index: &read.Index, Context: read.RequestCtx})
	}
	return results
}

// finishAppend stores the oldest batch, and returns the messages to other members that waited for it.
func (m *member) finishAppend() (others []*pb.Message) {
	batch := m.appends[0]
	m.appends = m.appends[1:]
	if batch.GetSnapshot() != nil {
		must(m.ApplySnapshot(batch.GetSnapshot()))
	}
	must(m.Append(batch.GetEntries()))
	for _, response := range batch.GetResponses() {
		if response.GetTo() == batch.GetFrom() {
			_ = m.node.Step(response)
		} else {
			others = append(others, response)
		}
	}
	return others
}

func decodeChange(entry *pb.Entry) pb.ConfChangeI {
	if entry.GetType() == pb.EntryConfChange {
		change := &pb.ConfChange{}
		must(proto.Unmarshal(entry.GetData(), change))
		return change
	}
	change := &pb.ConfChangeV2{}
	must(proto.Unmarshal(entry.GetData(), change))
	return change
}
