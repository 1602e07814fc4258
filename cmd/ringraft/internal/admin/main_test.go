package admin_test

import (
	"flag"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/admin"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/keys"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/recovery"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/transfer"
)

func TestMain(m *testing.M) {
	// Several tests wait seconds for a drain, split or removal, and use no CPU meanwhile. The flag -parallel still overrides this.
	if err := flag.Set("test.parallel", "6"); err != nil {
		panic(err)
	}
	clitest.Main(m, keys.Commands, transfer.Commands, admin.Commands, admin.MonitorCommands, recovery.Commands)
}
