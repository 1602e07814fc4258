package node

import (
	"log/slog"
	"log/syslog"
	"net"
	"strings"
	"testing"
)

func TestSyslogGetsFacilitySeverityAndIdent(t *testing.T) {
	t.Parallel()
	daemon, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer daemon.Close()
	system, err := syslog.Dial("udp", daemon.LocalAddr().String(), syslog.LOG_LOCAL1, "cache")
	if err != nil {
		t.Fatal(err)
	}
	defer system.Close()
	log := slog.New(newSyslogHandler(system, slog.LevelInfo))
	log.Debug("unseen")
	log.Warn("disk full")
	packet := make([]byte, 1000)
	n, _, err := daemon.ReadFrom(packet)
	line := string(packet[:n])
	if err != nil || !strings.HasPrefix(line, "<140>") || !strings.Contains(line, " cache[") || !strings.Contains(line, `: level=WARN msg="disk full"`) {
		t.Errorf("got %q, %v; want a warning of local1", line, err)
	}
}
