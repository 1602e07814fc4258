package resp

import (
	"strings"
	"testing"
)

func TestLatencyHistogramTellsOfCommandsThatWereCalled(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	c.want("SET k v", "+OK")
	c.want("LATENCY HISTOGRAM get", "[]")
	c.send("LATENCY HISTOGRAM set get nothing")
	if got := c.read(); !strings.HasPrefix(got, "[set [calls :1 histogram_usec [") {
		t.Errorf("%s, want that of SET", got)
	}
}
