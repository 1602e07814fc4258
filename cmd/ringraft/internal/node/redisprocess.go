package node

import (
	"log/slog"
	"os"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/service"
	"github.com/ringraft/ringraft/server/redisconf"
)

// redisProcess tells the log, systemd and a daemon's parent how far redis-server is.
type redisProcess struct {
	parent     service.Parent
	systemd    string // its socket, or ""
	log        *slog.Logger
	logLevel   slog.LevelVar
	logsToFile bool
	pidFile    string
	wrotePID   bool
}

// begin opens the log. As in Redis, that is standard output unless there is a logfile.
func (p *redisProcess) begin(cmd *console.Invocation, conf *redisconf.Config) error {
	out := cmd.Stdout
	if conf.LogFile != "" {
		out = service.LogFile(conf.LogFile)
		if _, err := out.Write(nil); err != nil {
			return conf.Errorf("logfile", "%w", err)
		}
		p.logsToFile = true
	}
	level := &p.logLevel
	level.Set(levelOf(cmd.CLI.String("log-level")))
	if conf.Has("loglevel") {
		level.Set(conf.LogLevel)
	}
	format := cmd.CLI.String("log-format")
	if conf.LogJSON {
		format = "json"
	}
	p.log = newLogger(&console.Console{Stderr: out}, level, format)
	if conf.Syslog.Enabled {
		p.log = withSyslog(p.log, conf.Syslog, level)
	}
	p.pidFile = conf.PIDFile
	return nil
}

// listening writes the PID file only now, so that a second start by mistake leaves that of the first alone.
func (p *redisProcess) listening() {
	if p.pidFile != "" {
		err := service.WritePID(p.pidFile)
		if err != nil {
			p.log.Warn("the server runs without its pidfile", "err", err)
		}
		p.wrotePID = err == nil
	}
	p.notify("STATUS=Loading\nEXTEND_TIMEOUT_USEC=3600000000") // a first load can take longer than systemd's 90 s
	p.parent.Report(nil)
}

func (p *redisProcess) serving() {
	p.log.Info("Ready to accept connections") // tools wait for these words of Redis
	p.notify("STATUS=Ready to accept connections\nREADY=1")
}

func (p *redisProcess) end(failure error) {
	if failure != nil && p.logsToFile {
		p.log.Error("the server has failed", "err", failure) // a daemon has no standard error
	}
	if p.wrotePID {
		_ = os.Remove(p.pidFile) // the next start overwrites it
	}
	p.parent.Report(failure)
}

func (p *redisProcess) notify(state string) { notifySystemd(p.systemd, state, p.log) }
