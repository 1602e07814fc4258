package cluster

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"
)

const patience = time.Minute

func TestANodeKeepsItsLogOverRestarts(t *testing.T) {
	n := &Node{Program: "sh", Args: []string{"-c", "echo up; read line"}, LogFile: filepath.Join(t.TempDir(), "log")}
	for range 2 {
		if err := n.Start(); err != nil {
			t.Fatal(err)
		}
		if err := n.AwaitLog(patience, "up\n"); err != nil {
			t.Error(err)
		}
		if _, err := n.Wait(time.Millisecond); err == nil {
			t.Error("the process has ended, want it to wait for its input")
		}
		n.Kill()
	}
	if n.Log() != "up\n" || n.WholeLog() != "up\nup\n" {
		t.Errorf("got %q and %q, want one line and two", n.Log(), n.WholeLog())
	}
}

func TestAnEndIsReportedWithItsReason(t *testing.T) {
	p := Run(t, exec.Command("sh", "-c", "echo $((6 * 7)) >&2; exit 3"))
	if err := p.AwaitLog(time.Hour, "ready"); err == nil || !strings.Contains(err.Error(), "42") {
		t.Errorf("AwaitLog: got %v, want the log", err)
	}
	if err := p.Signal(syscall.SIGTERM); err == nil || !strings.Contains(err.Error(), "exit status 3") {
		t.Errorf("Signal: got %v, want the exit status", err)
	}
}

// The test program runs itself as the parent. The output ends only when the child has ended, too.
func TestAProcessDiesWithItsParent(t *testing.T) {
	const logVariable = "CHILD_LOG"
	if runtime.GOOS != "linux" {
		t.Skip("needs Linux")
	}
	if log := os.Getenv(logVariable); log != "" {
		child := exec.Command("sh", "-c", "echo up; exec sleep 600")
		child.Stdout = os.Stdout
		if p, err := Start(child, log); err == nil {
			<-p.Ended()
		}
		return
	}
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	cmd := exec.Command(os.Args[0], "-test.run", t.Name())
	cmd.Env = Env(logVariable + "=" + filepath.Join(t.TempDir(), "log"))
	cmd.Stdout = w
	parent := Run(t, cmd)
	w.Close()
	_ = r.SetDeadline(time.Now().Add(patience)) // pipes have deadlines on Linux
	if line, err := bufio.NewReader(r).ReadString('\n'); line != "up\n" {
		t.Fatalf("got %q, %v; want the child's line", line, err)
	}
	parent.Kill()
	if _, err := io.ReadAll(r); err != nil {
		t.Errorf("the child still runs: %v", err)
	}
}
