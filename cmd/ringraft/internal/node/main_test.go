package node

import (
	"os"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/admin"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/benchmark"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/keys"
)

func TestMain(m *testing.M) {
	if len(os.Args) == 3 && os.Args[1] == standIn {
		os.Exit(standInNode(os.Args[2]))
	}
	clitest.Main(m, keys.Commands, Commands, admin.Commands, benchmark.Commands)
}
