package certs

import (
	"context"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

const (
	warnBefore    = 30 * 24 * time.Hour // how long before its end a certificate needs a person
	watchInterval = time.Hour
)

// EndsSoon reports whether the own certificate has ended, or needs a person now. Certificates with a short life are replaced by
// programs, so they do not before the last tenth of it.
func (d *Directory) EndsSoon() bool {
	cert := d.current().own.Leaf
	return cert != nil && time.Until(cert.NotAfter) <= min(warnBefore, cert.NotAfter.Sub(cert.NotBefore)/10)
}

// Watch logs once when the own certificate ends soon, and once when it has ended.
// Watch returns when ctx ends, or at once without an own certificate.
func (d *Directory) Watch(ctx context.Context) {
	if d.current().own.Leaf == nil {
		return
	}
	advice := "issue a new one with ringraft cert, and copy it here"
	if d.external {
		advice = "get a new one from its CA, and replace the files"
	}
	var soon, over time.Time // the ends that were logged
	for {
		end := d.current().own.Leaf.NotAfter
		switch left := time.Until(end); {
		case left <= 0 && !over.Equal(end):
			over = end
			d.log.Error("the certificate has expired, so others refuse new connections: "+advice, "certs", d.path, "ended", end)
		case left > 0 && left <= warnBefore && !soon.Equal(end):
			soon = end
			d.log.Warn("the certificate expires soon: "+advice, "certs", d.path, "ends", end)
		}
		if !tasks.Pause(ctx, watchInterval) {
			return
		}
	}
}
