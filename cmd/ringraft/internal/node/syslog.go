package node

import (
	"bytes"
	"log/slog"
	"log/syslog"

	"github.com/ringraft/ringraft/server/redisconf"
)

// withSyslog returns a logger that also writes to the system's logger. As in Redis, a missing one stops no start.
func withSyslog(log *slog.Logger, conf redisconf.Syslog, level slog.Leveler) *slog.Logger {
	system, err := syslog.New(conf.Facility, conf.Ident) // it lasts as long as the process
	if err != nil {
		log.Warn("syslog-enabled has no effect: the system's logger does not answer", "err", err)
		return log
	}
	return slog.New(slog.NewMultiHandler(log.Handler(), newSyslogHandler(system, level)))
}

// newSyslogHandler leaves out the time, which the system adds.
func newSyslogHandler(system *syslog.Writer, least slog.Leveler) slog.Handler {
	withoutTime := func(groups []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey && len(groups) == 0 {
			return slog.Attr{}
		}
		return a
	}
	return slog.NewTextHandler(syslogLines{system}, &slog.HandlerOptions{Level: least, ReplaceAttr: withoutTime})
}

// syslogLines sends each line with the severity of its level.
type syslogLines struct{ system *syslog.Writer }

func (s syslogLines) Write(line []byte) (int, error) {
	send := s.system.Info
	switch level, _, _ := bytes.Cut(line, []byte(" ")); string(level) {
	case "level=DEBUG":
		send = s.system.Debug
	case "level=WARN":
		send = s.system.Warning
	case "level=ERROR":
		send = s.system.Err
	}
	return len(line), send(string(line))
}
