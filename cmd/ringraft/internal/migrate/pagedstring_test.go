package migrate

import (
	"strings"
	"testing"

	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/server/transfer/backup"
)

func TestAStringInPagesIsExportedWhole(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	c.do("SETRANGE", "k", 200_000, "tail")
	c.do("SETRANGE", "k", 0, "head")
	saved, err := direct.Of(c.client).Save(t.Context())
	mustSucceed(t, err)
	var file strings.Builder
	_, err = backup.Export{Client: c.client, Saved: saved}.WriteDump(t.Context(), rdb.NewWriter(&file, rdb.Redis))
	mustSucceed(t, err)
	c.do("DEL", "k")
	mustSucceed(t, c.load(Import{}, file.String()))
	c.want("head"+strings.Repeat("\x00", 200_000-4)+"tail", "GET", "k")
}
