package suite

import (
	"flag"
	"os"
	"runtime/debug"
	"testing"

	"go.uber.org/goleak"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
)

// Main is the TestMain of a package. It runs the tests, fails if they leave a goroutine behind, removes their programs, and exits.
func Main(m *testing.M) {
	// Most tests of processes wait most of the time. Others run meanwhile: simcluster and livecluster
	// bound what runs at once. The flag -parallel still overrides this.
	if err := flag.Set("test.parallel", "1000"); err != nil {
		panic(err)
	}
	debug.SetGCPercent(300) // simulations make much garbage, and keep little
	goleak.VerifyTestMain(m, goleak.Cleanup(func(code int) {
		cluster.RemovePrograms()
		os.Exit(code)
	}))
}
