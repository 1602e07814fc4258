package fronts

import (
	"fmt"
	"os"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// TestMain also runs the client process that TestPausedClientCountsOnce starts.
func TestMain(m *testing.M) {
	if endpoints := os.Getenv(countAt); endpoints != "" {
		if err := count(endpoints, os.Stdout); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	suite.Main(m)
}
