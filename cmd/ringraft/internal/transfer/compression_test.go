package transfer

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/integration/testkit/cachevalue"
	"github.com/ringraft/ringraft/server"
)

func TestAnImportCountsOnCompression(t *testing.T) {
	t.Parallel()
	node := clitest.StartNode(t, server.Config{Groups: 1, MaxMemory: 1 << 20, Compress: true})
	s := &clitest.Shell{Env: map[string]string{"RINGRAFT_ENDPOINTS": node.Native(), "RINGRAFT_TIMEOUT": "2m"}}
	file := func(prefix string, value func(number uint64, length int) []byte) string {
		return writeLines(t, 3200, func(i int) string {
			line, _ := json.Marshal(map[string]any{"key": fmt.Sprint(prefix, i), "value_base64": value(uint64(i), 1000)})
			return string(line)
		})
	}
	s.Run(t, "import", file("noise:", cachevalue.Noise)).Check(t, console.ExitFailed, "", "nothing was stored")
	objects := file("a:", cachevalue.Model(1).Value)
	for range 2 { // the second one fits only by overwriting the first
		s.Run(t, "import", objects, "--merge").Check(t, console.ExitDone, "3200 lines done, 3200 records stored, 0 lines failed\n", "")
	}
	s.Run(t, "import", file("b:", cachevalue.Model(1).Value)).Check(t, console.ExitFailed, "", "nothing was stored")
}
