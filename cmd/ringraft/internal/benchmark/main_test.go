package benchmark_test

import (
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/admin"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/benchmark"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/keys"
)

func TestMain(m *testing.M) {
	clitest.Main(m, keys.Commands, admin.Commands, benchmark.Commands)
}
