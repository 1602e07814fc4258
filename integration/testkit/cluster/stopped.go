package cluster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// CheckStopped returns nil once SIGSTOP has taken effect. The signal goes to one thread, and the others keep serving until that one runs.
func CheckStopped(pid int) error {
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid))
	if len(threads) == 0 { // only Linux lists them
		return err
	}
	for _, path := range threads {
		status, _ := os.ReadFile(path) // the thread may have ended
		if strings.Contains(string(status), "State:\tT") {
			return nil
		}
	}
	return errors.New("it still runs")
}
