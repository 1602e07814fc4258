package httpapi

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/net/http1"
)

// origins are the web origins whose pages may use the server (https://fetch.spec.whatwg.org, CORS).
type origins struct {
	allowed []string
	all     bool
	guard   *http.CrossOriginProtection
}

func newOrigins(allowed []string) (*origins, error) {
	o := &origins{allowed: allowed, all: slices.Contains(allowed, "*"), guard: http.NewCrossOriginProtection()}
	for _, origin := range allowed {
		if origin == "*" {
			continue
		}
		if err := o.guard.AddTrustedOrigin(origin); err != nil {
			return nil, fmt.Errorf("http server: origin %q: %w", origin, err)
		}
	}
	return o, nil
}

// admit tells the browser what a page may do. It refuses writes of pages that may not write,
// because browsers send some of them without asking first.
func (o *origins) admit(h *http1.Conn, r *http.Request) *problem {
	origin := r.Header.Get("Origin")
	if len(o.allowed) > 0 {
		h.AddHeader("Vary", "Origin")
		if origin != "" && (o.all || slices.Contains(o.allowed, origin)) {
			h.AddHeader("Access-Control-Allow-Origin", origin)
			h.AddHeader("Access-Control-Expose-Headers", strings.Join(exposed, ", "))
			if method := r.Header.Get("Access-Control-Request-Method"); method != "" && r.Method == http.MethodOptions {
				h.AddHeader("Access-Control-Allow-Methods", method)
				h.AddHeader("Access-Control-Allow-Headers", r.Header.Get("Access-Control-Request-Headers"))
				h.AddHeader("Access-Control-Max-Age", "600")
			}
		}
	}
	if o.all {
		return nil
	}
	if err := o.guard.Check(r); err != nil {
		return &problem{status: http.StatusForbidden, kind: "origin", field: "Origin", detail: "pages of this origin may not write here"}
	}
	return nil
}

// exposed are the headers that a page may read.
var exposed = []string{"ETag", "Allow", "Retry-After", "Ringraft-Ttl", sessionHeader, replayedHeader, staleHeader}
