package main

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/confchange"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"google.golang.org/protobuf/proto"
)

// The intended differences between Quorate's Raft core and the library. In each of these cases, the program makes the
// library behave like Quorate, and then compares everything. No field is excluded. The rules are counted, so that a run
// shows whether it reached them.
const (
	// After a restart, Quorate raises the term to that of the last entry. It raises the commit index to the applied
	// index and to the last but one conf change: a torn write can lose the hard state, and a conf change proves that
	// the one before it was committed. The library takes both from the hard state, and panics if the applied index is
	// higher.
	ruleRecover = iota
	// In Quorate, all reads before the next batch share one round of heartbeats. The library sends one round for each
	// read.
	ruleSharedRound
	// If a member is the only voter, Quorate answers reads without heartbeats, but only after the first commit in its
	// term. The library answers earlier. If it has sent heartbeats to learners, it never answers these reads.
	ruleAloneReads
	// A removed leader with one remaining voter asks this voter before it answers a read. The library answers at once,
	// because it mistakes this voter for itself. But there may already be another leader.
	ruleRemovedReads
	// In Quorate, a conf change that cannot be decoded or applied becomes an empty entry. The library panics.
	ruleImpossibleChange
	// In Quorate, a conf change that is applied while a snapshot is pending has no effect, because the snapshot
	// contains it. The library applies it to the configuration of the snapshot.
	ruleChangeInSnapshot
	// In Quorate, the empty entry of a new leader counts with two bytes for its type, like all other entries. The
	// library counts nothing.
	ruleEmptyEntry
	// In Quorate, a heartbeat with a commit index after the end of the log is refused. The leader learns the end of
	// this log, and sends the missing entries. The library panics.
	ruleCommitPastLog
	// Quorate ignores an acknowledgement after the end of the log. It is only possible after a disk has lost entries.
	// The library accepts it, and then sends a snapshot or panics.
	ruleAckPastLog
	// Quorate ignores the refusal of a probe at the last acknowledged entry. It is an old message, or a disk has lost
	// entries. The library sends the same probe again at once, which is refused again after a loss.
	ruleRefusedMatch
	rulesCount
)

// ── Start ───────────────────────────────────────────────────────────────────────────────────────────────────────────

// recoverState implements ruleRecover. It returns the hard state for the start, and the one that is durable.
func recoverState(c *cluster, d disk, applied uint64) (found, durable *pb.HardState) {
	commit := max(d.commit, d.snapshotIndex())
	durable = &pb.HardState{Term: &d.term, Vote: &d.vote, Commit: new(commit)}
	commit = max(commit, applied)
	var lastTerm, newest uint64
	for _, entry := range d.entries {
		lastTerm = entry.GetTerm()
		if entry.GetIndex() > max(durable.GetCommit(), applied) && entry.GetType() != pb.EntryNormal {
			commit, newest = max(commit, newest), entry.GetIndex()
		}
	}
	found = &pb.HardState{Term: &d.term, Vote: &d.vote, Commit: &commit}
	if lastTerm > d.term {
		found.Term, found.Vote = &lastTerm, new(uint64)
	}
	if lastTerm > d.term || commit > durable.GetCommit() {
		c.met[ruleRecover]++
	}
	return found, durable
}

// ── Every input ─────────────────────────────────────────────────────────────────────────────────────────────────────

// input calls the library, and then applies the rules for the result.
func (n *node) input(give func() error) error {
	random.node = n
	in := n.in
	mark, draws, asked := len(*in.msgs), n.draws, in.newestRead()
	sent := make(map[uint64]uint64)
	if n.leads() {
		for id, pr := range in.tracker.Progress {
			sent[id] = *sentCommit(pr)
		}
	}
	err := give()
	if n.draws != draws {
		// The term or the role has changed. The library has forgotten earlier reads.
		n.readsDue, asked = false, 0
	}
	if last := len(*in.unstable) - 1; last >= 0 && (*in.unstable)[last].Type == nil {
		(*in.unstable)[last].Type = pb.EntryNormal.Enum()
		n.c.met[ruleEmptyEntry]++
	}
	if newest := in.newestRead(); newest > asked {
		n.putOffHeartbeats(mark, sent)
		if n.votesAlone() {
			n.answerAlone(mark)
			// No heartbeats were sent for these reads, so they need no numbers.
			*at[uint64](in.reads(), offConfirmed) -= newest - asked
			(*at[map[uint64]uint64](in.reads(), offAcks))[n.id] = asked
		} else {
			n.readsDue = true
			n.c.met[ruleSharedRound]++
		}
	}
	return err
}

// putOffHeartbeats removes heartbeats for reads that were sent since `mark`. The library has noted the commit index
// that they contain. Restore the old one, unless an append contains the new one too.
func (n *node) putOffHeartbeats(mark int, sent map[uint64]uint64) {
	told := make(map[uint64]bool)
	kept := (*n.in.msgs)[:mark]
	for _, m := range (*n.in.msgs)[mark:] {
		if m.GetType() == pb.MsgHeartbeat {
			told[m.GetTo()] = false
			continue
		}
		told[m.GetTo()] = true
		kept = append(kept, m)
	}
	*n.in.msgs = kept
	for id, again := range told {
		if pr := n.in.tracker.Progress[id]; pr != nil && !again {
			*sentCommit(pr) = sent[id]
		}
	}
}

// answerAlone answers all waiting reads. The responses go before the messages sent since `mark`.
func (n *node) answerAlone(mark int) {
	later := append([]*pb.Message(nil), (*n.in.msgs)[mark:]...)
	*n.in.msgs = (*n.in.msgs)[:mark]
	for _, read := range readsAdvance(n.in.reads(), n.in.tracker.Voters) {
		n.answer(read.req, read.index)
	}
	*n.in.msgs = append(*n.in.msgs, later...)
	n.c.met[ruleAloneReads]++
}

func (n *node) answer(request *pb.Message, index uint64) {
	if response := raftAnswerRead(n.in.raft, request, index); response.GetTo() != raft.None {
		raftSend(n.in.raft, response)
	}
}

// votesAlone returns whether this member is the only voter.
func (n *node) votesAlone() bool {
	_, votes := n.in.tracker.Voters[0][n.id]
	return votes && n.in.tracker.IsSingleton()
}

// askLeftVoter implements ruleRemovedReads. In a joint configuration, the library does ask the remaining voter.
func (n *node) askLeftVoter(read *pb.Message) error {
	voters := &n.in.tracker.Voters
	outgoing := voters[1]
	voters[1] = voters[0]
	err := n.input(func() error { return n.rn.Step(read) })
	voters[1] = outgoing
	n.c.met[ruleRemovedReads]++
	return err
}

// tick calls Tick. If it sends heartbeats anyway, the reads of this turn use them.
func (n *node) tick() {
	_ = n.input(func() error { n.rn.Tick(); return nil })
	if n.leads() && *n.in.heartbeat == 0 {
		n.readsDue = false
	}
}

// step passes a message from the network or from the disk to the library.
func (n *node) step(m *pb.Message) error {
	switch m.GetType() {
	case pb.MsgProp:
		if n.leads() {
			n.replaceImpossible(m)
		}
	case pb.MsgReadIndex:
		if n.leads() && n.votesAlone() && !raftCommittedInTerm(n.in.raft) {
			*n.in.postponed = append(*n.in.postponed, m)
			n.c.met[ruleAloneReads]++
			return nil
		}
		if n.leads() && n.in.tracker.IsSingleton() && !n.votesAlone() {
			return n.askLeftVoter(m)
		}
	case pb.MsgHeartbeat:
		if m.GetCommit() > logLastIndex(n.in.log) && m.GetTerm() >= n.rn.BasicStatus().HardState.GetTerm() {
			return n.refuseCommit(m)
		}
	case pb.MsgAppResp:
		if m.GetReject() && m.GetCommit() > m.GetRejectHint() && n.knowsSender(m) {
			return n.feedAgain(m)
		}
		if m.GetReject() && n.knowsSender(m) {
			if pr := n.in.tracker.Progress[m.GetFrom()]; pr.State != tracker.StateReplicate && pr.Match == m.GetIndex() && pr.Next == pr.Match+1 {
				pr.RecentActive = true
				n.c.met[ruleRefusedMatch]++
				return nil
			}
		}
		if !m.GetReject() && m.GetIndex() > logLastIndex(n.in.log) && n.knowsSender(m) {
			n.in.tracker.Progress[m.GetFrom()].RecentActive = true
			n.c.met[ruleAckPastLog]++
			return nil
		}
	}
	return n.input(func() error { return n.rn.Step(m) })
}

// ── Changes of members ──────────────────────────────────────────────────────────────────────────────────────────────

// replaceImpossible implements ruleImpossibleChange for proposals to a leader.
func (n *node) replaceImpossible(m *pb.Message) {
	for i, entry := range m.GetEntries() {
		if !n.isPossible(entry) {
			m.Entries[i] = &pb.Entry{Type: pb.EntryNormal.Enum()}
			n.c.met[ruleImpossibleChange]++
		}
	}
}

func (n *node) isPossible(entry *pb.Entry) bool {
	var change pb.ConfChangeI
	switch entry.GetType() {
	case pb.EntryConfChange:
		v1 := &pb.ConfChange{}
		if proto.Unmarshal(entry.GetData(), v1) != nil {
			return false
		}
		change = v1
	case pb.EntryConfChangeV2:
		v2 := &pb.ConfChangeV2{}
		if proto.Unmarshal(entry.GetData(), v2) != nil {
			return false
		}
		change = v2
	default:
		return true
	}
	changer := confchange.Changer{Tracker: *n.in.tracker, LastIndex: logLastIndex(n.in.log)}
	v2 := change.AsV2()
	var err error
	if v2.LeaveJoint() {
		_, _, err = changer.LeaveJoint()
	} else if autoLeave, ok := v2.EnterJoint(); ok {
		_, _, err = changer.EnterJoint(autoLeave, v2.Changes...)
	} else {
		_, _, err = changer.Simple(v2.Changes...)
	}
	return err == nil
}

// applyConfChange applies a conf change.
func (n *node) applyConfChange(change *pb.ConfChangeV2) *pb.ConfState {
	in := n.in
	if logHasSnapshot(in.log) {
		n.c.met[ruleChangeInSnapshot]++
		return in.tracker.ConfState()
	}
	var state *pb.ConfState
	_ = n.input(func() error { state = n.rn.ApplyConfChange(change); return nil })
	if !n.leads() {
		return state
	}
	if n.votesAlone() && in.waitingReads() > 0 {
		n.answerAlone(len(*in.msgs))
	}
	return state
}

// ── Lost entries ────────────────────────────────────────────────────────────────────────────────────────────────────

func (n *node) knowsSender(m *pb.Message) bool {
	return n.leads() && m.GetTerm() == n.rn.BasicStatus().HardState.GetTerm() && n.in.tracker.Progress[m.GetFrom()] != nil
}

// refuseCommit implements ruleCommitPastLog on the follower. It passes the heartbeat without its commit index to the
// library, and replaces the response.
func (n *node) refuseCommit(m *pb.Message) error {
	if n.leads() && m.GetTerm() == n.rn.BasicStatus().HardState.GetTerm() {
		return n.input(func() error { return n.rn.Step(m) })
	}
	n.c.met[ruleCommitPastLog]++
	heartbeat := cloneMessage(m)
	heartbeat.Commit = new(uint64)
	if err := n.input(func() error { return n.rn.Step(heartbeat) }); err != nil {
		return err
	}
	messages := *n.in.msgs
	*n.in.msgs = messages[:len(messages)-1]
	last := logLastIndex(n.in.log)
	term, _ := logTerm(n.in.log, last)
	raftSend(n.in.raft, &pb.Message{
		To: m.From, Type: pb.MsgAppResp.Enum(), Index: m.Commit, Reject: new(true),
		RejectHint: &last, LogTerm: &term, Commit: m.Commit,
	})
	return nil
}

// feedAgain implements ruleCommitPastLog on the leader.
func (n *node) feedAgain(m *pb.Message) error {
	n.c.met[ruleCommitPastLog]++
	hint := m.GetRejectHint()
	if m.GetLogTerm() > 0 {
		hint, _ = logConflictByTerm(n.in.log, hint, m.GetLogTerm())
	}
	trk := n.in.tracker
	pr := trk.Progress[m.GetFrom()]
	pr.RecentActive, pr.MsgAppFlowPaused, pr.PendingSnapshot = true, false, 0
	pr.State = tracker.StateProbe
	previous := max(logFirstIndex(n.in.log)-1, min(hint, logLastIndex(n.in.log)))
	pr.Match, pr.Next = 0, previous+1
	pr.Inflights = tracker.NewInflights(trk.MaxInflight, trk.MaxInflightBytes)
	// First an append without entries, because a healthy member acknowledges it.
	term, _ := logTerm(n.in.log, previous)
	commit := n.rn.BasicStatus().HardState.GetCommit()
	raftSend(n.in.raft, &pb.Message{
		To: m.From, Type: pb.MsgApp.Enum(), Index: &previous, LogTerm: &term, Commit: &commit,
	})
	pr.SentCommit(commit)
	pr.MsgAppFlowPaused = true
	return nil
}
