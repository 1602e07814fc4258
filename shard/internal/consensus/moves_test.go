package consensus

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

// devouring is a transport whose receivers take snapshots as fast as they come.
type devouring struct{ Transport }

func (devouring) InstallSnapshot(_ raft.ServerID, _ raft.ServerAddress, _ *raft.InstallSnapshotRequest, answer *raft.InstallSnapshotResponse, state io.Reader) error {
	_, err := io.CopyBuffer(struct{ io.Writer }{io.Discard}, struct{ io.Reader }{state}, make([]byte, 64<<10))
	answer.Success = err == nil
	return err
}

// TestOnlyReplicasThatJoinGetTheirDataSlowly, one after the other. The log keeps meanwhile what they need next.
func TestOnlyReplicasThatJoinGetTheirDataSlowly(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		const rate = 1 << 20
		logs := newAheadLogs(raft.NewInmemStore(), nil, func() bool { return false }, func() {})
		defer logs.wait()
		defer logs.close()
		members := newHolders(func() []raft.Server {
			return []raft.Server{{ID: "n2", Suffrage: raft.Voter}, {ID: "n3", Suffrage: raft.Nonvoter}}
		}, nil)
		defer members.close()
		slow := &moves{perSecond: func() int64 { return rate }, turn: make(chan struct{}, 1)}
		start := time.Now()
		send := func(id raft.ServerID, seconds int64, m *moves) time.Duration {
			transport := newReleasedTransport(t.Context(), devouring{}, logs, members, m, nil)
			var answer raft.InstallSnapshotResponse
			err := transport.sendSnapshot(id, &raft.InstallSnapshotRequest{LastLogIndex: 500}, &answer, io.LimitReader(zeros{}, seconds*rate), nil)
			if (err == nil) != (id != "late") {
				t.Errorf("%s: %v", id, err)
			}
			return time.Since(start).Round(time.Second)
		}
		ends := make(chan time.Duration)
		go func() { ends <- send("n3", 300, slow) }()
		time.Sleep(time.Second)
		for id, m := range map[raft.ServerID]*moves{"n2": slow, "small": nil} {
			if at := send(id, 100, m); at != time.Second {
				t.Errorf("%s has its snapshot after %v; it must not wait", id, at)
			}
		}
		if at := send("late", 1, slow); at != time.Second+turnWait {
			t.Errorf("the next one was refused after %v", at)
		}
		time.Sleep(transferPatience + time.Minute)
		if to := logs.transfers.spare(1000, 2000); to != 499 {
			t.Errorf("entries up to %d may go while the snapshot is sent, want 499", to)
		}
		stopped, stop := context.WithCancel(t.Context())
		stop()
		last := newReleasedTransport(stopped, devouring{}, logs, members, &moves{perSecond: slow.perSecond, turn: make(chan struct{}, 1)}, nil)
		if err := last.sendSnapshot("n3", &raft.InstallSnapshotRequest{LastLogIndex: 500}, new(raft.InstallSnapshotResponse), io.LimitReader(zeros{}, 10*rate), nil); !errors.Is(err, context.Canceled) {
			t.Errorf("a stopping replica sends a snapshot: %v", err)
		}
		if at := <-ends; at != 300*time.Second {
			t.Errorf("the replica that joins has its snapshot after %v, want 5m", at)
		}
	})
}

// TestCopiesTakeAThirdOfTheSpeedOfMoves, and do not wait for Raft's snapshots.
func TestCopiesTakeAThirdOfTheSpeedOfMoves(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		const rate = 4 * leastPace
		h := &Host{moves: moves{perSecond: func() int64 { return rate }}}
		h.snapshots.pace.SetLimit(leastPace)
		h.snapshots.pace.SetBurst(100 * leastPace)
		h.snapshots.pace.ReserveN(time.Now(), 100*leastPace)
		var sink countingSink
		start := time.Now()
		if err := h.Copy(t.Context(), blankSnapshot(5*rate), &sink); err != nil || sink.written != 5*rate || !sink.closed {
			t.Errorf("%v; %d bytes written, closed: %v", err, sink.written, sink.closed)
		}
		if took := time.Since(start).Round(time.Second); took != 15*time.Second {
			t.Errorf("it took %v, want 15s", took)
		}
	})
}

type sinkQueuedUntil struct {
	countingSink
	next time.Time
}

func (s *sinkQueuedUntil) Queued() bool { return time.Now().Before(s.next) }

func TestAQueuedCopyWaits(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		h := &Host{moves: moves{perSecond: func() int64 { return 1 << 30 }}}
		start := time.Now()
		sink := &sinkQueuedUntil{next: start.Add(time.Minute)}
		err := h.Copy(t.Context(), blankSnapshot(1<<20), sink)
		if took := time.Since(start).Round(time.Second); err != nil || sink.written != 1<<20 || took != time.Minute {
			t.Errorf("%v; %d bytes written after %v, want all after a minute", err, sink.written, took)
		}
	})
}
