package process

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// TestKillsLeaveNoHalfBackups: the command is killed and goes on later. Then the node is killed that writes its part.
func TestKillsLeaveNoHalfBackups(t *testing.T) {
	t.Parallel()
	c := livecluster.Start(t, 3, "--groups", "1")
	ringraft, file := c.CommandLine(), filepath.Join(t.TempDir(), "backup")
	startImport(c, large(0, 160)).finish()
	ringraft.Want(nil, "cluster", "config", "set", "move-rate", "1MiB") // so a backup takes half a minute
	save := ringraft.Command("snapshot", "save", file)
	if err := save.Start(); err != nil {
		t.Fatal(err)
	}
	suite.Eventually(t, "the backup begins", func() error {
		info, err := os.Stat(file + ".part")
		if err == nil && info.Size() == 0 {
			err = errors.New("it is empty")
		}
		return err
	})
	if err := save.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = save.Wait()
	if _, said, code := ringraft.Run(nil, "snapshot", "verify", file+".part"); code != 1 || !strings.Contains(said, "cut off") {
		t.Errorf("half a backup: exit code %d, %s", code, said)
	}

	resumed := make(chan string, 1)
	go func() {
		out, err := ringraft.Command("snapshot", "save", file, "--resume").CombinedOutput()
		if livecluster.ExitCode(err) != 5 {
			out = append(out, " with another exit code than 5"...)
		}
		resumed <- string(out)
	}()
	for _, n := range c.Nodes {
		if unfinished, err := filepath.Glob(filepath.Join(n.Data, "copies", "*.tmp")); err != nil || len(unfinished) > 0 {
			n.Kill()
			n.Start()
		}
	}
	if said := <-resumed; !strings.Contains(said, "begin a new backup") || strings.Contains(said, "another exit code") {
		t.Errorf("after a node was killed that wrote its part: %s", said)
	}
	if _, err := os.Stat(file); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("half a backup has the name of a whole one: %v", err)
	}

	ringraft.Want(nil, "cluster", "config", "set", "move-rate", "1GiB")
	ringraft.Want(nil, "snapshot", "save", file)
	ringraft.Want(nil, "snapshot", "verify", file)
	livecluster.WantEqualDigests(t, c.WaitCaughtUp())
}

// large returns the records from first to last, of 64 KiB each.
func large(first, last int) map[string][]byte {
	records := map[string][]byte{}
	for i := first; i < last; i++ {
		records[fmt.Sprintf("large-%d", i)] = bytes.Repeat([]byte{byte(i)}, 64<<10)
	}
	return records
}
