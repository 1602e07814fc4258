package process

import (
	"errors"
	"io"
	"net/http"
	"regexp"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// TestGOMEMLIMITIsRespected: without it, a node sets a limit of its own.
func TestGOMEMLIMITIsRespected(t *testing.T) {
	t.Parallel()
	const none, given = "9.223372036854776e+18", "1.048576e+08"
	c, admins := livecluster.New(t, 2), livecluster.FreeAddresses(t, 2)
	limit := func(admin string) (string, error) {
		web := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: suite.Timeout}
		answer, err := web.Get("http://" + admin + "/metrics")
		if err != nil {
			return "", err
		}
		defer answer.Body.Close()
		text, err := io.ReadAll(answer.Body)
		if found := regexp.MustCompile(`\ngo_gc_gomemlimit_bytes (\S+)`).FindSubmatch(text); found != nil {
			return string(found[1]), nil
		}
		return "", errors.Join(errors.New("the limit is not among the metrics"), err)
	}
	for i, setting := range []string{"GOMEMLIMIT=100MiB", "GOMEMLIMIT="} {
		n := c.Nodes[i]
		n.Wrapper, n.Args = []string{"env", setting}, append(n.Args, "--admin", admins[i])
		n.Start()
	}
	hasLimit := func(i int) {
		suite.Eventually(t, c.Nodes[i].ID+" has a limit", func() error {
			got, err := limit(admins[i])
			if got == none {
				return errors.New("there is none")
			}
			return err
		})
	}
	hasLimit(0)
	hasLimit(1)
	c.Nodes[1].Kill()
	c.Nodes[1].Start()
	hasLimit(1)
	// The first node has run longer, so it has had its turn to set one, too.
	if got, err := limit(admins[0]); got != given {
		t.Errorf("the limit is %s, %v; want %s", got, err, given)
	}
}
