package redisstart

import (
	"log/slog"
	"os"
	"time"
)

// progressInterval is the time between two lines about a long load.
const progressInterval = 5 * time.Second

// progressLog gets the bytes that a phase of the load reads, and logs their share of the files.
type progressLog struct {
	log    *slog.Logger
	phase  string
	total  int64 // bytes
	read   int64
	logged time.Time
}

func newProgressLog(log *slog.Logger, phase string, paths []string) *progressLog {
	p := &progressLog{log: log, phase: phase, logged: time.Now()}
	for _, path := range paths {
		file, err := os.Stat(path)
		if err == nil { // the importer reports a missing file
			p.total += file.Size()
		}
	}
	return p
}

func (p *progressLog) Write(b []byte) (int, error) {
	p.read += int64(len(b))
	if time.Since(p.logged) >= progressInterval {
		p.logged = time.Now()
		p.log.Info(p.phase+" Redis's files", "percent", 100*p.read/max(p.total, p.read, 1))
	}
	return len(b), nil
}
