package main

import (
	"time"

	"github.com/prometheus/procfs"
)

// busy is how busy the machine was: the shares of all processors' time in which they had
// nothing to do, and of which the host gave to others, in percent.
type busy struct{ idle, steal float64 }

// processors is what all processors have spent since the machine started, in seconds.
type processors struct{ all, idle, stolen float64 }

// watch looks at the processors now and then. Where they cannot be seen, it knows nothing.
type watch struct{ looks []look }

type look struct {
	at    time.Time
	spent processors
}

func (w *watch) look() {
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return
	}
	stat, err := proc.Stat()
	if err != nil {
		return
	}
	s := stat.CPUTotal
	idle := s.Idle + s.Iowait // one that waits for a disk has nothing to do, too
	all := s.User + s.Nice + s.System + s.IRQ + s.SoftIRQ + idle + s.Steal
	w.looks = append(w.looks, look{time.Now(), processors{all, idle, s.Steal}})
}

// last tells how busy the machine was for so long before the last look; nil is unknown.
func (w *watch) last(d time.Duration) *busy {
	if len(w.looks) < 2 {
		return nil
	}
	end := w.looks[len(w.looks)-1]
	first := w.looks[0]
	for _, l := range w.looks {
		if l.at.After(end.at.Add(-d)) {
			break
		}
		first = l
	}
	all := end.spent.all - first.spent.all
	if all <= 0 {
		return nil
	}
	return &busy{100 * (end.spent.idle - first.spent.idle) / all, 100 * (end.spent.stolen - first.spent.stolen) / all}
}

// watchBusy looks at the processors. until looks again, and tells how busy the machine was between; nil is unknown.
func watchBusy() (until func() *busy) {
	var w watch
	start := time.Now()
	w.look()
	return func() *busy {
		w.look()
		return w.last(time.Since(start))
	}
}
