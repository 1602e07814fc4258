package resp

import (
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/redis/rdb"
)

func (c *testClient) restore(key string, p *rdb.Part) string {
	c.t.Helper()
	if _, err := io.WriteString(c.conn, bulks("RESTORE", key, "0", string(rdb.Redis.Payload(p)))); err != nil {
		c.t.Fatal(err)
	}
	return c.read()
}

// TestRestoreKeepsTheDeadlineOfEachField of a hash that comes in several parts.
func TestRestoreKeepsTheDeadlineOfEachField(t *testing.T) {
	t.Parallel()
	const fields = 20_000
	tomorrow := time.Now().Add(24 * time.Hour).UnixMilli()
	hash := rdb.Part{Type: rdb.Hash}
	for i := range int64(fields) {
		deadline := []int64{tomorrow + i, 0, 1000, collection.MaxFieldEnd + 1}[i%4]
		hash.Elements = append(hash.Elements, rdb.Element{Name: fmt.Append(nil, "f", i), Value: []byte("v"), Deadline: deadline})
	}
	c := connect(t, newTestNode(t))
	if got := c.restore("h", &hash); got != "+OK" {
		t.Fatal(got)
	}
	c.want("HLEN h", fmt.Sprint(":", fields/4*3))
	for _, i := range []int64{0, fields - 4} {
		want := fmt.Sprintf("[:%d :-1 :-2 :%d]", tomorrow+i, collection.MaxFieldEnd)
		c.want(fmt.Sprintf("HPEXPIRETIME h FIELDS 4 f%d f%d f%d f%d", i, i+1, i+2, i+3), want)
	}
}
