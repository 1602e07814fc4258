package admin

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/text/document"
	"github.com/ringraft/ringraft/placement"
)

// TestHotKeysAreShown with their names, over all nodes.
func TestHotKeysAreShown(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Run(t, "hotkeys").Check(t, console.ExitDone, "", "no key is hot")
	c, err := client.New(t.Context(), client.Config{Endpoints: strings.Split(s.Env["RINGRAFT_ENDPOINTS"], ",")})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx, stop := context.WithCancel(t.Context())
	var readers sync.WaitGroup
	for range 32 { // so that they are enough on a busy machine, too
		readers.Go(func() {
			for ctx.Err() == nil {
				if _, err := c.Get(ctx, "a\nb"); !errors.Is(err, client.ErrNotFound) && ctx.Err() == nil {
					t.Error(err)
					return
				}
			}
		})
	}
	defer func() { stop(); readers.Wait() }()
	var doc document.HotKeys
	for len(doc.Keys) == 0 && !t.Failed() {
		s.Run(t, "hotkeys", "-o", "json").Parse(t, &doc)
	}
	if key, _ := doc.Keys[0].KeyBytes(); string(key) != "a\nb" || doc.Keys[0].Reads == 0 || doc.Keys[0].Writes != 0 || len(doc.Keys[0].Nodes) == 0 {
		t.Errorf("%+v", doc)
	}
	o := s.Run(t, "hotkeys")
	for strings.Contains(o.Err, "no key is hot") && !t.Failed() { // each second is counted anew, and a slow one has too few reads
		o = s.Run(t, "hotkeys")
	}
	if !strings.Contains(o.Out, `a\nb  `) {
		t.Errorf("%+v", o)
	}
}

// TestKeysArePinned, and shown although nobody reads them.
func TestKeysArePinned(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Run(t, "hotkeys", "pin", "sale").Check(t, console.ExitDone, "", "")
	var doc document.HotKeys
	for len(doc.Keys) == 0 { // a node may hear of it later
		s.Run(t, "hotkeys", "-o", "json").Parse(t, &doc)
	}
	if key, _ := doc.Keys[0].KeyBytes(); string(key) != "sale" || !doc.Keys[0].Pinned || len(doc.Keys[0].Nodes) != 0 {
		t.Errorf("%+v", doc)
	}
	s.Run(t, "hotkeys", "unpin", "sale").Check(t, console.ExitDone, "", "")
	for len(doc.Keys) > 0 {
		s.Run(t, "hotkeys", "-o", "json").Parse(t, &doc)
	}
	for i := range placement.MaxPinned {
		s.Run(t, "hotkeys", "pin", strconv.Itoa(i)).Check(t, console.ExitDone, "", "")
	}
	s.Run(t, "hotkeys", "pin", "one more").Check(t, console.ExitUsage, "", "there are 33; there can be 32")
}
