package recovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server/transfer/backup"
)

// TestABackupWithoutRoomIsRefused before anything is sent: no record is evicted, and no node needs more memory than it has.
func TestABackupWithoutRoomIsRefused(t *testing.T) {
	t.Parallel()
	m, err := placement.New("c", []placement.Node{{ID: "n1"}}, 2, 1, placement.Settings{MaxBytes: 1 << 30})
	if err != nil {
		t.Fatal(err)
	}
	for i, tt := range []struct {
		size, used, memory int64 // of the backup, of what each group has, and of the node
		want               string
	}{
		{1 << 30, 0, 0, ""},
		{2 << 30, 0, 0, ""},
		{3 << 30, 0, 0, "group 1 would get about 1.5 GiB, and has room for 1.0 GiB; raise max-bytes"},
		{1 << 30, 1 << 30, 2 << 30, ""},
		{1 << 30, 1 << 30, 3 << 29, "n1 has 1.5 GiB for records, and needs 2.0 GiB"},
	} {
		slots := make([]int64, op.Slots)
		for slot := range slots {
			slots[slot] = tt.size / op.Slots
		}
		node := clusterop.NodeStatus{Node: "n1", Memory: tt.memory, Replicas: []clusterop.ReplicaStatus{{Group: 1, MemoryUsed: tt.used}, {Group: 2, MemoryUsed: tt.used}}}
		err := checkCapacity(m, []clusterop.NodeStatus{node}, (&backup.Summary{Slots: slots}).Demand(m))
		if text := fmt.Sprint(err); tt.want == "" && err != nil || tt.want != "" && (!strings.Contains(text, tt.want) || !errors.Is(err, client.ErrConditionNotMet)) {
			t.Errorf("case %d: %v, want %q", i, err, tt.want)
		}
	}
}

func TestARestoreNamesTheFlushThatWouldMakeRoom(t *testing.T) {
	t.Parallel()
	const room = 1 << 30
	m, err := placement.New("c", []placement.Node{{ID: "n1", Room: room}}, 1, 1, placement.Settings{MaxBytes: room, Automatic: true})
	if err != nil {
		t.Fatal(err)
	}
	m.FeatureLevel = uint64(compat.Newest)
	for size, want := range map[int64]string{room + room/10: "flush them first", room + room/5: "raise --memory"} {
		slots := make([]int64, op.Slots)
		slots[0] = size
		err := checkCapacity(m, nil, (&backup.Summary{Slots: slots}).Demand(m))
		if !strings.Contains(fmt.Sprint(err), want) || !errors.Is(err, client.ErrConditionNotMet) {
			t.Errorf("%d bytes: %v, want %q", size, err, want)
		}
	}
}

func TestAnInterruptEndsAQuestion(t *testing.T) {
	t.Parallel()
	s, file := clitest.NewShell(t), filepath.Join(t.TempDir(), "backup")
	s.Put(t, "", "k", "v")
	s.Run(t, "snapshot", "save", file)
	in, keyboard := io.Pipe()
	defer keyboard.Close()
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	out := clitest.WriterFunc(func(b []byte) (int, error) {
		if strings.Contains(string(b), "cannot be undone") {
			interrupt()
		}
		return len(b), nil
	})
	con := &console.Console{Stdin: in, Stdout: out, Stderr: out, LookupEnv: func(name string) (string, bool) { v, ok := s.Env[name]; return v, ok }}
	if code := clitest.RunOn(ctx, con, []string{"ringraft", "snapshot", "restore", file, "--replace"}); code != console.ExitUsage || ctx.Err() == nil {
		t.Errorf("exit code %d, interrupt: %v", code, ctx.Err())
	}
}
