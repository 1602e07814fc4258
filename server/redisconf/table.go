package redisconf

import (
	"io/fs"
	"log/slog"
	"log/syslog"
	"math"
	"slices"

	"github.com/ringraft/ringraft/internal/redis/database"
)

// This file has all directives of Redis and Valkey. After a change, run go test ./server/redisconf -run Docs -update.

func table() []row { return slices.Concat(appliedRows(), refusedRows(), needlessRows()) }

func apply(names, note string, set setter) row {
	return row{names: names, treatment: applied, note: note, set: set}
}

func refuse(names, advice string, harmless ...string) row {
	return row{names: names, treatment: refused, note: advice, harmless: harmless}
}

func skip(reason, names string) row { return row{names: names, treatment: needless, note: reason} }

func appliedRows() []row {
	return []row{
		apply("include", "", byReader),
		apply("bind", "", setBind),
		apply("port", "", field(port, func(c *Config) *int { return &c.Port })),
		apply("unixsocket", "", field(text, func(c *Config) *string { return &c.UnixSocket })),
		apply("unixsocketperm", "", field(permissions, func(c *Config) *fs.FileMode { return &c.UnixSocketPerm })),
		apply("maxclients", "it is lowered to what `ulimit -n` [allows](settings.md#client-limits)", nodeSetting("maxclients", between(1, math.MaxInt))),

		apply("protected-mode", seeAccess, field(yesOrNo, func(c *Config) *bool { return &c.ProtectedMode })),
		apply("requirepass", seeAccess, field(text, func(c *Config) *string { return &c.acl.password })),
		apply("aclfile", seeAccess, field(text, func(c *Config) *string { return &c.acl.file })),
		apply("acl-pubsub-default", seeAccess, field(oneOf("resetchannels", "allchannels"), func(c *Config) *string { return &c.acl.channels })),
		{names: "rename-command", treatment: applied, note: seeAccess, set: renameCommand, adds: true},
		{names: "user", treatment: applied, note: seeAccess, set: addUser, adds: true},

		apply("tls-port", "", field(port, func(c *Config) *int { return &c.TLS.Port })),
		apply("tls-cert-file", "", field(text, func(c *Config) *string { return &c.TLS.Cert })),
		apply("tls-key-file", "", field(text, func(c *Config) *string { return &c.TLS.Key })),
		apply("tls-ca-cert-file", "", field(text, func(c *Config) *string { return &c.TLS.CA })),
		apply("tls-auth-clients", "", field(oneOf("yes", "no", "optional"), func(c *Config) *string { return &c.TLS.AuthClients })),
		apply("tls-protocols", "it sets the lowest version: TLS 1.2 or 1.3", setProtocols),

		apply("dir", seeData, byReader),
		apply("dbfilename", seeData, field(fileName, func(c *Config) *string { return &c.Files.Dump })),
		{names: "save", treatment: applied, note: "see [The dump](#the-dump)", set: addSavePoints, adds: true},
		apply("appendonly", seeData, field(yesOrNo, func(c *Config) *bool { return &c.Files.AppendOnly })),
		apply("appenddirname", seeData, field(fileName, func(c *Config) *string { return &c.Files.AppendDir })),
		apply("appendfilename", seeData, field(fileName, func(c *Config) *string { return &c.Files.AppendFile })),
		apply("aof-load-truncated", seeData, field(yesOrNo, func(c *Config) *bool { return &c.Files.LoadTruncated })),

		apply("cache", "Ringraft's own: it forms [a cache](cache.md). Without a value, it means yes", setCache),
		apply("maxmemory", "the process's [memory](sizing.md) may allow less", setting("maxmemory", memorySize)),
		apply("maxmemory-policy", "LRM becomes LRU", setting("maxmemory-policy", policy)),
		apply("databases", "up to 1,024. There are at least 16", single(between(1, database.Count), setDatabases)),
		apply("notify-keyspace-events", "", setting("notify-keyspace-events", eventLetters)),
		apply("min-replicas-to-write min-slaves-to-write", "it counts the other nodes that this one reaches. A single node then takes no writes, as a Redis without replicas",
			field(between(0, math.MaxInt32), func(c *Config) *int { return &c.MinReplicas })),
		apply("timeout", "", nodeSetting("timeout", between(0, math.MaxInt32))),
		apply("replica-priority slave-priority", "it [says where leaders belong](nodes.md#where-leaders-belong), also without a failover", nodeSetting("replica-priority", between(0, math.MaxInt32))),
		apply("availability-zone", "it is the node's [zone](nodes.md#zones-and-machines)", field(text, func(c *Config) *string { return &c.Zone })),
		apply("tcp-keepalive", "it [applies to all client ports](settings.md#idle-connections), and its default is 60", nodeSetting("tcp-keepalive", between(0, math.MaxInt32))),
		apply("slowlog-log-slower-than commandlog-execution-slower-than", "", nodeSetting("slowlog-log-slower-than", between(-1, math.MaxInt))),
		apply("slowlog-max-len commandlog-slow-execution-max-len", "a length over the node's limit is lowered", nodeSetting("slowlog-max-len", slowLogLength)),

		apply("daemonize", "", field(yesOrNo, func(c *Config) *bool { return &c.Daemonize })),
		apply("supervised", "`upstart` is refused", field(isSystemd, func(c *Config) *bool { return &c.Systemd })),
		apply("pidfile", "", field(text, func(c *Config) *string { return &c.PIDFile })),
		apply("logfile", ownLog, field(text, func(c *Config) *string { return &c.LogFile })),
		apply("loglevel", ownLog, field(logLevel, func(c *Config) *slog.Level { return &c.LogLevel })),
		apply("log-format", ownLog, field(isJSON, func(c *Config) *bool { return &c.LogJSON })),
		apply("syslog-enabled", ownLog, field(yesOrNo, func(c *Config) *bool { return &c.Syslog.Enabled })),
		apply("syslog-ident", ownLog, field(text, func(c *Config) *string { return &c.Syslog.Ident })),
		apply("syslog-facility", ownLog, field(facility, func(c *Config) *syslog.Priority { return &c.Syslog.Facility })),
	}
}

func setCache(c *Config, d directive) error {
	if len(d.args) == 0 {
		d.args = []string{"yes"}
	}
	return field(yesOrNo, func(c *Config) *bool { return &c.Cache })(c, d)
}

const (
	seeAccess = "see [Access](#access)"
	seeData   = "see [Data](#data)"
	ownLog    = "the log has Ringraft's lines"
)

func refusedRows() []row {
	return []row{
		refuse("replicaof slaveof", "add a replica with `RINGRAFT_JOIN`, or copy from a Redis with `ringraft migrate follow`", "no one", ""),
		refuse("cluster-enabled", "form a cluster with `RINGRAFT_INIT`, and open the port for Redis Cluster clients with `RINGRAFT_RESP_CLUSTER=HOST:7000-7015`", "no"),
		refuse("sentinel", "set `RINGRAFT_SENTINEL` on the nodes, which then answer as Sentinels"),
		refuse("loadmodule", "remove it if no client uses the module, which `ringraft migrate check` shows"),
		refuse("tls-cluster tls-replication", "remove it, and set `RINGRAFT_CERTS` for TLS between nodes", "no"),
		refuse("tls-ca-cert-dir", "put the certificates into one file, and name it in `tls-ca-cert-file`", ""),
		refuse("tls-key-file-pass", "decrypt the key with `openssl pkey`", ""),
		refuse("tls-ciphers tls-ciphersuites", "remove it to accept Go's ciphers, which `tls-protocols TLSv1.3` narrows", ""),
		refuse("tls-auth-clients-user", "let clients log in with `AUTH`", "off"),
		refuse("unixsocketgroup", "put the socket into a directory with that group and the setgid bit", ""),
		refuse("bind-source-addr socket-mark-id", "remove it, and match the process's user in the firewall", "", "0"),
		refuse("rdma-port", "use `port`", "0"),
		refuse("import-mode", "copy the data with `ringraft migrate follow`", "no"),
	}
}

func needlessRows() []row {
	return []row{
		skip("each write is on disk before its reply",
			`appendfsync no-appendfsync-on-rewrite stop-writes-on-bgsave-error auto-aof-rewrite-* aof-* rdb-* rdbchecksum rdbcompression
			shutdown-*`),
		skip("Raft replicates the data",
			`repl-* replica-* slave-* cluster-* masteruser primaryuser min-replicas-max-lag min-slaves-max-lag
			dual-channel-replication-enabled propagation-error-behavior tls-client-* slot-migration-*`),
		{names: "masterauth primaryauth", treatment: needless, note: "only a node that [joins](#access) without a certificate uses it",
			set: field(text, func(c *Config) *string { return &c.acl.ofMaster })},
		skip("Ringraft has its own data structures",
			`hash-* list-* set-max-* zset-* stream-* hll-* array-* vset-* activerehashing sanitize-dump-payload`),
		skip("Ringraft frees memory in its own way",
			`activedefrag active-defrag-* active-expire-effort lazyfree-* lfu-* maxmemory-samples maxmemory-eviction-tenacity jemalloc-bg-thread`),
		skip("Ringraft has its own [limits](settings.md#client-limits)",
			`client-output-buffer-limit client-query-buffer-limit maxmemory-clients proto-max-bulk-len tracking-table-max-keys lua-time-limit
			busy-reply-threshold max-new-*`),
		skip("Go manages threads and connections",
			`io-threads io-threads-* events-per-io-thread hz dynamic-hz lookahead prefetch-batch-max-size tcp-backlog mptcp rdma-*
			tls-session-* tls-prefer-server-ciphers tls-dh-params-file`),
		skip("the service manager sets up the process",
			`oom-score-adj oom-score-adj-values disable-thp server-cpulist server_cpulist bio-cpulist bio_cpulist bgsave-cpulist bgsave_cpulist
			aof_rewrite_cpulist set-proc-title proc-title-template locale-collate`),
		skip("Ringraft has its own [log and metrics](monitoring.md)",
			`always-show-logo log-timestamp-format hide-user-data-from-log crash-* ignore-warnings latency-*
			slowlog-entry-* commandlog-* acllog-max-len key-memory-histograms extended-redis-compatibility`),
		skip("certificates are reloaded when their files change", `tls-auto-reload-interval`),
		skip("the features that they unlock do not exist",
			`enable-debug-command enable-module-command enable-protected-configs`),
	}
}
