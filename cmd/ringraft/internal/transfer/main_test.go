package transfer_test

import (
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/admin"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/keys"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/transfer"
)

func TestMain(m *testing.M) {
	clitest.Main(m, admin.Commands, admin.MonitorCommands, keys.Commands, transfer.Commands)
}
