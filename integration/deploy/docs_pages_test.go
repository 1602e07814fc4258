package deploy

// This file tells TestCommandsInDocuments what the blocks of a page leave to the prose or the reader.
// Most commands need no entry. testdata/docs.bash has the functions that the lines of shell use.

import (
	"context"
	"errors"
	"os/exec"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/fakes3"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/queue"
	"github.com/ringraft/ringraft/saga"
)

// notRun has the beginnings of the commands that cannot run here.
var notRun = []string{
	"git clone",   // needs the network
	"sudo",        // changes the machine
	"go install",  // changes the machine
	"make test",   // runs this test
	"make run",    // builds the program; TestMakeRunNeedsNoClone compares it with the command that runs here
	"make bench",  // takes minutes
	"apt install", // changes the machine; see TestDebianPackage
	"systemctl",   // changes the machine; see TestDebianPackage
	"keytool",     // needs Java; the Java programs of TestRecovery build the same trust store
	"java ",       // needs the reader's program
	"go -C",       // runs tests for minutes
	"go test",     // likewise
	"editor",      // needs a person
	"scp",         // needs another machine
	"docker",      // needs a daemon and a registry
	"kubectl",     // needs Kubernetes
	"helm",        // needs Kubernetes; see TestChart

	"make release", // needs a registry; see TestReleaseCanBePulled

	"ringraft outbox relay orders --to nats:",  // needs NATS; see TestNATSStoresARepeatedEventOnce
	"ringraft outbox relay orders --to kafka:", // needs Kafka; see TestKafkaGetsTheEventsOfAKeyInTheirOrder
}

// hint says how to run a command of a page.
type hint struct {
	at      string          // a part of the command; the first such command without a hint is meant
	anew    bool            // begin here in an empty directory, without nodes; by default, a page begins with ringraft dev
	program func(*terminal) // what a Go program does before
	before  []string        // lines for terminal.prepare
	as      string          // the line to run, with %s for the command; with & at the end, it must keep running
	until   string          // a line that is repeated beside such a command, until it succeeds and the output is there
	repeat  bool            // the cluster may need a moment to show this, and the command can be repeated
	varies  string          // a regular expression for what differs from run to run
	exit    int
}

const (
	anyTime     = `\d{4}-[\d-]+T[\d:]+Z|\b\d[\dhm.]*m?s\b`
	anyOwner    = `\S+:\d+(/\d+)?`
	anyJob      = `\d{16}`
	isHealthy   = "ringraft cluster health"
	paysAnOrder = "ringraft set orders/17 paid"

	nodeForRedis = "node 1 --init $(members 1) --groups 1 --resp 127.0.0.1:6379 &"

	// withRedisCLI skips a command that depends on earlier ones of redis-cli, if those were skipped.
	withRedisCLI = "! type -P redis-cli >/dev/null || %s"
)

var pageHints = map[string][]hint{
	"README.md": {
		{at: "ringraft dev", anew: true, as: "%s >dev.out &", until: "grep ^ready dev.out"},
		{at: "grep role", as: "%s | grep master || ringraft cluster transfer 1 --to n1", repeat: true}, // a busy machine may elect another node
		{at: "kill -9", as: withRedisCLI},
		{at: "get greeting", repeat: true},
		{at: "ringraft undo", as: withRedisCLI},
		{at: "cluster status", repeat: true},
	},
	"docs/cache.md": {
		{at: "ringraft dev", anew: true, as: "%s >dev.out &", until: "grep ^ready dev.out"},
	},
	"docs/start.md": {
		{at: "ringraft dev", anew: true, as: "%s >dev.out &", until: "grep ^ready dev.out"},
		{at: "cluster status", repeat: true},
		{at: "kill -9", as: withRedisCLI},
		{at: "get greeting"},
		{at: "6380 get greeting", repeat: true},
		{at: "ringraft undo", as: withRedisCLI},
	},
	"docs/memory.md": {
		{at: "config set databases", anew: true, program: needRealRedis, before: []string{
			nodeForRedis, isHealthy, "ringraft set cart full", "ringraft export --format rdb > shop.rdb",
		}},
		{at: "acl setuser", before: []string{
			"redis-cli config set requirepass the-password", "export REDISCLI_AUTH=the-password SHOP_PASSWORD=that-of-the-shop",
		}, as: "%s && redis-cli --user shop --pass $SHOP_PASSWORD -n 5 get cart | grep full"},
	},
	"docs/migrate.md": {
		{at: "migrate check", program: needRealRedis, before: []string{
			"real_redis $((BASE + 49)) &", "REDIS=redis://127.0.0.1:$((BASE + 49))", "redis-cli -u $REDIS hset user:7 name ann", "redis-cli -u $REDIS set greeting hello",
		}},
		{at: "redis-server", before: []string{
			"redis-cli -u $REDIS --rdb dump.rdb", "mkdir -p /etc/redis && cp dump.rdb /etc/redis",
			`printf 'port %d\ndir etc/redis\n' $((BASE + 48)) > /etc/redis/redis.conf`,
		}, as: "%s &", until: "redis-cli -p $((BASE + 48)) get greeting | grep hello"},
		{at: "migrate follow", before: []string{flushAll}},
		{at: "migrate back", varies: `\d+ keys`},
	},
	"docs/production.md": {
		{at: "cert cluster", anew: true, program: startS3, before: []string{"PASSWORD=secret ARCHIVE=s3://bucket/prod"}},
		{at: ">password"},
		{at: "--certs node-n1", before: []string{"cp -r certs/node-* ."}, as: "%s &"},
		{at: "--certs node-n2", as: "%s &"},
		{at: "--certs node-n3", as: "%s &", until: "RINGRAFT_SECRET=secret " + isHealthy + " --certs certs --user default"},
		{at: "cluster health", repeat: true},
		{at: "get-master-addr-by-name", repeat: true, varies: `"[\d.]+"`},
		{at: "archive verify", repeat: true},
		{at: "/metrics", repeat: true},
	},
	"docs/backup.md": {
		{at: "config set archive", anew: true, program: startS3, before: []string{nodeForRedis, isHealthy}},
		{at: "archive status", repeat: true},
		{at: "history", before: []string{
			"ringraft set jobs:42 sent", "ringraft set greeting hello", "ringraft set cart:7 a", "ringraft set cart:70 b",
		}, as: "%s | grep sent"},
		{at: "undo jobs:", before: []string{flushAll}, as: "echo yes | %s --to before-flush && ringraft get jobs:42"},
		{at: "--exact", as: "%s --to before-flush --yes && ringraft get cart:7 && ! ringraft get cart:70"},
		{at: "--dry-run", as: "%s --db 0 --to before-flush 2>&1 | grep restore && ! ringraft get greeting"},
		{at: "--missing-only", as: "%s && ringraft get greeting"},
		{at: "before-undo", as: "%s && ! ringraft get greeting && ringraft set greeting hello"},
		{at: "--every", before: []string{"mkdir /backups"}, as: "%s &", until: "ls /backups/*.ringraft"},
		{at: "snapshot restore", before: []string{
			"lose n1", "rm -r /var/lib/ringraft", "cluster 1 1 &", isHealthy,
		}, as: "%s && ringraft get greeting"},
		{at: "--to 2026", before: []string{
			"lose n1", "rm -r /var/lib/ringraft", "cluster 1 2 &", isHealthy,
		}, as: "%s --to before-flush && ringraft get jobs:42"},
		{at: "--replace", as: `ringraft cluster status | awk '$1 == "cluster" {print $2}' | %s`},
	},
	"docs/operations.md": {
		{at: "cluster health", anew: true, before: []string{"cluster 3 1 &"}, repeat: true},
		{at: "cluster upgrade-check"},
		{at: "cluster upgrade", as: "%s 2>&1 | grep 'nothing to upgrade'"}, // a new cluster has the highest level; see TestRollingUpgradeAndBack
		{at: "cluster replace", before: []string{"lose n3", "node 4 --join 127.0.0.1:7411 &"}},
		{at: "acl setuser", anew: true, before: []string{
			"ringraft cert cluster n1=127.0.0.1 && NEW_PASSWORD=another-secret REDISCLI_AUTH=secret RINGRAFT_SECRET=secret RINGRAFT_USER=default RINGRAFT_CERTS=certs",
			"node 1 --init $(members 1) --certs certs/node-n1 --requirepass secret --resp 127.0.0.1:6379 &", isHealthy,
		}},
		{at: `RINGRAFT_SECRET="$NEW_PASSWORD"`, as: withRedisCLI + " && ringraft user list >/dev/null"},
		{at: "cert cluster", anew: true, program: startS3, before: []string{
			`echo $$ >single.pid; exec "$PROGRAM" server --resp 127.0.0.1:6379 --native 127.0.0.1:7401 &`,
			"ringraft set greeting hello", "lose single",
		}},
		{at: "--id single", before: []string{
			"cp -r certs/node-* . && echo secret >password", "ARCHIVE=s3://bucket/prod RINGRAFT_SECRET=secret RINGRAFT_USER=default RINGRAFT_CERTS=certs",
		}, as: "%s &", until: "ringraft get greeting"},
		{at: "--certs node-n2", as: "%s &"},
		{at: "--certs node-n3", as: "%s &"},
		{at: "cluster health", repeat: true},
	},
	"docs/scale.md": {
		{at: "cert node n4", anew: true, program: startS3, before: []string{
			"ringraft cert ca && ringraft cert user ops && RINGRAFT_CERTS=certs/user-ops ARCHIVE=s3://bucket/prod",
			"for n in n1 n2 n3; do ringraft cert node $n --out /etc/ringraft/node-$n; done",
			"RINGRAFT_ARCHIVE=$ARCHIVE cluster 3 1 &", isHealthy,
		}},
		{at: "server --id n4", before: []string{"cp -r certs/node-n4 ."}, as: "%s &", until: "ringraft cluster status | grep '^n4 *up' && " + isHealthy},
	},
	"docs/native/README.md": {
		{at: "ttl code", varies: `^\d{1,5}$`},
		{at: "curl -T", before: []string{`cp "$REPO/LICENSE" .`}},
	},
	"docs/reference/backups.md": {
		{at: "config set archive", anew: true, program: startS3, before: []string{nodeForRedis, isHealthy}},
		{at: "--into-db", before: []string{
			"ringraft cluster config set archive s3://bucket/again", "ringraft archive status", "ringraft set bull:mails:1 c", flushAll,
		}, as: "%s --yes && ringraft get @db9:bull:mails:1"},
		{at: "--resume", before: []string{
			"ringraft snapshot save monday.ringraft",
			"head -c $(($(wc -c <monday.ringraft) - 1)) monday.ringraft >monday.ringraft.part && rm monday.ringraft",
		}},
	},
	"docs/native/coordination.md": {
		{at: "lock deploy", before: []string{"stub make 'touch deploying; exec tail -f /dev/null'", "PATH=$PWD:$PATH"}, until: "ls deploying"},
		{at: "lock list", varies: anyOwner + "|" + anyTime},
		{at: "lock show", before: []string{"ringraft lock deploy --wait 10m -- true &"}, repeat: true, varies: anyOwner + "|" + anyTime},
		{at: "lock break", varies: anyOwner},
		{at: "cluster events", repeat: true, varies: anyTime},
		{at: "watch orders/", as: "%s | { next orders/17; next expired; cat >/dev/null; } &", until: paysAnOrder + " && ringraft set orders/9 open --ttl 1ms"},
	},
	"docs/native/http.md": {
		{at: "curl -i localhost", varies: anyTime},
		{at: "curl -N", as: "%s | tee events &", until: "grep follow events && { ringraft get orders/17 || " + paysAnOrder + "; }"},
	},
	"docs/reference/migration.md": {
		{at: "export --prefix", before: []string{"ringraft redis hset user:7 name ann"}},
		{at: "--evicted-keys", before: []string{"ringraft export --format rdb >dump.rdb", "ringraft del user:7"}},
	},
	"docs/reference/monitoring.md": {
		{at: "hotkeys", varies: `(?s).+`}, // depends on the speed of the machine; see TestHotKeysAreShown
	},
	"docs/reference/nodes.md": {
		{at: "set replicas 1", anew: true, before: []string{"cluster 3 1 &", isHealthy}},
		{at: "cluster replace", anew: true, before: []string{"cluster 3 1 &", isHealthy, "lose n3", "node 4 --join 127.0.0.1:7411 &"}},
		{at: "--no-wait &&", anew: true, before: []string{"cluster 4 2 &", isHealthy}},
		{at: "cluster readers", anew: true, before: []string{"cluster 1 2 &", isHealthy}},
	},
	"docs/native/outbox.md": {
		{at: "--to https:", as: "%s --until-empty"},
		{at: "--group mail", before: []string{
			"stub send-mail.sh 'cat >>sent'",
			"for n in 1 2 3; do ringraft outbox emit orders order:7 $n; done",
			"ringraft outbox relay orders --until-empty -- cat",
			"ringraft outbox emit orders order:7 4",
		}, as: "%s &", until: "grep order:7 sent"},
		{at: "outbox status", repeat: true, varies: anyTime},
	},
	"docs/native/queues.md": {
		{at: "queue push", varies: anyJob},
		{at: "queue work", before: []string{"stub send.sh"}},
	},
	"docs/native/reconciliation.md": {
		{at: "cat settled.csv", before: []string{
			`printf 'payment,gross,currency\nch_17,12.50,EUR\nch_18,3.10,EUR\n' >settled.csv`,
			`ringraft set pay/2026-12-23/ch_17 '{"amount":12.5,"currency":"EUR","customer":"ann"}'`,
			`ringraft set pay/2026-12-23/ch_18 '{"amount":3,"currency":"EUR","customer":"bob"}'`,
			`ringraft set pay/2026-12-23/ch_19 '{"amount":7,"currency":"EUR","customer":"eve"}'`,
		}},
		{at: "reconcile pay/", exit: 4},
		{at: "reconcile stock/", before: []string{`printf 'key,value\nchairs,4\n' >stock.csv`, "ringraft set stock/chairs 5"}, exit: 4},
	},
	"docs/reference/redis-commands.md": {
		{at: "subscribe news", until: "redis-cli pubsub channels | grep news"},
		{at: "publish news", repeat: true}, // it does not count the subscribers at a slow node
		{at: "subscribe __keyevent", as: "%s &"},
		// Another client writes the key. redis-cli prints the message when it reads the next answer.
		{at: "redis-cli -3", before: []string{"ringraft set greeting hello"}, as: `{ cat; until grep -qs invalidate seen; do grep -qs hello seen && ringraft set greeting bye >/dev/null && echo ping; done; } | %s | tee seen | grep -v PONG`},
	},
	"docs/native/sagas.md": {
		{at: "saga list", program: workOnSaga("order"), varies: anyTime},
		{at: "saga resolve", as: "USER=ann %s"},
		{at: "saga show", program: workOnSaga("order"), varies: anyTime},
	},
	"docs/reference/large-clusters.md": {{at: "cluster plan", anew: true}},
	"docs/reference/security.md": {
		{at: "dev --secure", anew: true, as: "%s >dev.out &", until: `grep ^ready dev.out && (eval "$(grep export dev.out)"; ringraft set greeting hello)`},
		{at: "cert ca", anew: true},
		{at: "server --id n1", before: []string{
			"mkdir -p /etc/ringraft && cp -r certs/node-* /etc/ringraft && RINGRAFT_CERTS=certs",
			"node 2 --init $(members 3) &", "node 3 --init $(members 3) &",
		}, as: "%s --data n1 --init $(members 3) &", until: isHealthy},
		{at: "server --id n4", as: "%s $(place 4) &", until: "ringraft cluster status | grep '^n4 *up'"},
	},
	"docs/reference/settings.md": {
		{at: "ringraft server", anew: true, as: `"$PROGRAM" server --resp 127.0.0.1:6379 --native 127.0.0.1:7401 --peer 127.0.0.1:7411 &`, until: "redis-cli set a 1 | grep OK"},
	},
	"docs/reference/slots.md": {
		{at: "snapshot save", anew: true, before: []string{
			"cluster 1 2 &", isHealthy, "ringraft set greeting hello",
			"node 4 --init n4=127.0.0.1:$((BASE + 14)) --slots redis &", "NEW=127.0.0.1:$((BASE + 4))", isHealthy + " --endpoints $NEW",
		}},
		{at: "--convert", as: "%s && ringraft get greeting --endpoints $NEW"},
	},
	"docs/reference/troubleshooting.md": {
		{at: "cluster status | head", varies: `(?s)^(healthy|degraded): .*`}, // the page shows a large cluster in trouble
		{at: "cluster recover", anew: true, before: []string{
			"cluster 5 3 &", isHealthy, "lost=$(replicas 3 | tail -2)", "lose $lost",
		}, as: "%s | grep 'group 3 can recover'", repeat: true},
		{at: "cluster recover 3", as: "echo 3 | %s"},
		{at: "ringraft recover", before: []string{"lose n1 n2 n3 n4 n5"}, as: "echo n1 | %s"},
	},
	"docs/native/recipes/cron.md":    {{at: "./report.sh", before: []string{"stub report.sh"}}},
	"docs/native/recipes/fencing.md": {{at: "psql", before: []string{`stub psql 'test $2 = fence=1'`, "PATH=$PWD:$PATH"}}},
	"docs/native/recipes/payment.md": {{at: "saga resolve", program: workOnSaga("payment")}},
	"docs/native/recipes/settlement.md": {
		{at: "reconcile", before: []string{`printf 'payment,gross\nch_17,12.50\n' >settled.csv`}, exit: 4},
	},
}

func needRealRedis(term *terminal) {
	if _, err := exec.LookPath("redis-check-rdb"); err != nil {
		term.t.Skip("Debian's package redis-tools is not installed")
	}
}

// workOnSaga starts the saga 17 if it is new, and works until it is done, or stuck at its step pay.
func workOnSaga(name string) func(*terminal) {
	type order map[string]string
	succeed := func(context.Context, *saga.Call[order]) error { return nil }
	fail := func(context.Context, *saga.Call[order]) error { return errors.New("the gateway does not answer") }
	s := saga.Saga[order]{
		Name:          name,
		Compensatable: []saga.Step[order]{{Name: "reserve", Do: succeed, Undo: succeed}, {Name: "pay", Do: fail, Undo: succeed}},
		Pivot:         saga.Step[order]{Name: "ship", Do: succeed},
	}
	return func(term *terminal) {
		ctx, cancel := context.WithTimeout(term.t.Context(), suite.Timeout)
		defer cancel()
		c, err := client.New(ctx, client.Config{Endpoints: []string{term.localize("127.0.0.1:7401")}})
		term.must(err)
		defer c.Close()
		_, err = s.Start(ctx, c, "17", order{"customer": "ann"})
		term.must(err)
		term.must(s.Work(ctx, c, queue.Options{Name: "shop-1:4711", UntilEmpty: true, Pause: func(int) time.Duration { return 0 }}))
	}
}

// flushAll needs no redis-cli.
const flushAll = `exec 3<>/dev/tcp/127.0.0.1/$((BASE + 21)) && printf 'FLUSHALL\r\n' >&3 && head -1 <&3 | grep OK`

// startS3 gives the commands of a page a store.
func startS3(term *terminal) { term.env = append(term.env, fakes3.New(term.t).Env()...) }
