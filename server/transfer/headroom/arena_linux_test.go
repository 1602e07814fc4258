package headroom

import (
	"bytes"
	"errors"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func startGuard(t *testing.T, free int64) *Guard {
	runtime.GC()
	g := Start(free)
	t.Cleanup(g.Stop)
	return g
}

func TestArenaHoldsMoreThanIsFree(t *testing.T) {
	const free = 32 * mib
	g := startGuard(t, free)
	if g.inMemory {
		t.Skip("the directory for temporary files is in memory")
	}
	a := g.NewArena()
	defer a.Close()
	before := Resident()
	blocks := make([][]byte, 500)
	for i := range blocks {
		blocks[i] = a.Take(150_000 + 200*i)
		for at := range blocks[i] {
			blocks[i][at] = byte(i)
		}
		if grown := Resident() - before; grown > free {
			t.Fatalf("after %d blocks, the process has grown by %d bytes; %d are free", i, grown, free)
		}
	}
	if err := g.Reserve(0); err != nil {
		t.Error(err)
	}
	for i, block := range blocks {
		if bytes.Count(block, []byte{byte(i)}) != 150_000+200*i {
			t.Fatalf("block %d has lost its contents", i)
		}
	}
	last := blocks[len(blocks)-1]
	a.Give(last)
	if next := a.Take(len(last)); &next[0] == &last[0] {
		t.Error("a block is used again before Recycle")
	}
	a.Recycle()
	if next := a.Take(len(last)); &next[0] != &last[0] {
		t.Error("a block is not used again after Recycle")
	}
}

func TestReserveRefusesWhatDoesNotFit(t *testing.T) {
	g := startGuard(t, 64*mib)
	kept := make([]byte, 20*mib)
	for bytes, want := range map[int64]error{0: nil, 10 * mib: nil, 30 * mib: ErrShort} {
		if err := g.Reserve(bytes); !errors.Is(err, want) {
			t.Errorf("%d bytes: got %v, want %v", bytes, err, want)
		}
	}
	runtime.KeepAlive(kept)
	if err := g.Reserve(30 * mib); err != nil {
		t.Errorf("garbage counts: %v", err)
	}
}

func TestWithoutAFileTheRefusalNamesTheCause(t *testing.T) {
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "missing"))
	g := startGuard(t, 16*mib)
	a := g.NewArena()
	defer a.Close()
	block := a.Take(20 * mib)
	err := g.Reserve(0)
	if !errors.Is(err, ErrShort) || !strings.Contains(err.Error(), "missing") || !strings.Contains(err.Error(), "set TMPDIR") {
		t.Errorf("got %v, want a refusal that names the directory", err)
	}
	runtime.KeepAlive(block)
}

func TestFilesInMemoryCount(t *testing.T) {
	const dir = "/dev/shm"
	if !isInMemory(dir) {
		t.Skip(dir, "is not in memory")
	}
	t.Setenv("TMPDIR", dir)
	g := startGuard(t, 16*mib)
	file, err := g.CreateTemp("ringraft-test-")
	if err != nil {
		t.Skip(err)
	}
	defer file.Close()
	if err := file.Truncate(20 * mib); err != nil {
		t.Fatal(err)
	}
	if err := g.Reserve(0); !errors.Is(err, ErrShort) {
		t.Errorf("got %v, want %v", err, ErrShort)
	}
}
