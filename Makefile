# Needs Go, git and make. Tools are pinned here and fetched by Go.

STATICCHECK = honnef.co/go/tools/cmd/staticcheck@v0.8.2
APIDIFF = golang.org/x/exp/cmd/apidiff@v0.0.0-20261211212107-2c960c75c82f
BENCHSTAT = golang.org/x/perf/cmd/benchstat@v0.0.0-20260929162123-406019bb8b68
NFPM = github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.49.2
FUZZTIME ?= 30000x
# The compiler optimizes for this CPU profile. It is not named default.pgo, since tests would then compile all packages twice.
PGO ?= cmd/ringraft/cpu.pgo
# The program names its commit, whatever GOFLAGS says. It has none if git cannot read the checkout.
VCS = -buildvcs=$(shell git rev-parse HEAD >/dev/null 2>&1 && echo auto || echo false)
BUILD = -trimpath -pgo=$(PGO) $(VCS)

# The tests of whole clusters, in fake time and on processes. Each package of PROCESSES runs two clusters at a time, so these packages
# run one after the other.
SIMULATIONS = ./integration/sim/...
PROCESSES = ./integration/process/... ./integration/redis ./integration/requests ./integration/deploy

.PHONY: run help build test test-packages test-processes race-simulations race-packages race-processes check check-release lint check-peers check-redisclients check-dumps check-tracing check-postgres check-browser fuzz fuzz-build mutants soak month flakes walks siege demo-jobs bench bench-build bench-micro bench-peers bench-front bench-tests profile plots dist programs image release check-chart clean

# run starts an LRU cache of three nodes on this machine; its data stays in ./.ringraft. It builds without the profile, and so shares
# Go's build cache with "go install" and with test.
run: ## start three nodes on this machine
	go build $(VCS) -o bin/ringraft ./cmd/ringraft
	@exec bin/ringraft dev --cache --sentinel-port 26379 --with-archive

# A target is listed if its line has a comment with two number signs.
help: ## list the targets
	@awk -F ':.*\043\043 ' '/^[a-z-]+:/ && NF == 2 { printf "make %-20s %s\n", $$1, $$2 }' Makefile
	@echo "The Makefile explains their options. .ci/run runs all that CI does."

build: ## build bin/ringraft
	go build $(BUILD) -o bin/ringraft ./cmd/ringraft

# test runs the short form of the tests, and FULL=1 the usual form. They are vetted by check. RACE=1 runs that under the race detector, except in packages whose tests are
# sequential: there it finds nothing, and takes minutes. CONCURRENT matches the few tests of these packages that start goroutines.
SUBJECTS = clusterop groupop lockop opcodec outboxop txnop
LAYERS = limits records snapshot state view
SEQUENTIAL = lru internal/op $(SUBJECTS:%=internal/op/%) placement internal/data/collection raftfsm $(LAYERS:%=raftfsm/internal/%) server/resp/script shard/internal/consensus/freshmodel shard/internal/splitmodel shard/internal/formation integration/released internal/redis/rdb
CONCURRENT = Reader|Wait|Watch|Copies|TakeTurns|ShareMemory|LongSteps
test: ## run the short tests; FULL=1 runs all, and RACE=1 adds the race detector
ifdef RACE
	go test -vet=off $(SEQUENTIAL:%=./%)
	go test -vet=off -race -run '$(CONCURRENT)' ./lru ./raftfsm $(LAYERS:%=./raftfsm/internal/%) ./server/resp/script
	go build -race ./...
	@$(MAKE) --no-print-directory -k -j2 race-simulations race-packages race-processes
else ifdef FULL
	go build ./...
	@$(MAKE) --no-print-directory -k -j2 test-packages test-processes
else
	@.ci/short
endif

# Tests of processes wait most of the time, so they run beside all others.
test-packages:
	go test -vet=off -timeout 60m $$(go list ./... | grep -vxF "$$(go list $(PROCESSES))")
test-processes:
	go test -vet=off -timeout 60m -p 1 $(PROCESSES)

# Under the race detector, fake time holds a test program to one processor, see integration/testkit/bubble. So the simulations run in
# programs of their own, beside all other tests, and only those in which everything happens. All of them run without it,
# and so do the commands of the documents and the random programs for Redis.
RACED = OrderHolds|NoLateHolderWrites|CrashPoints|MembersChangeUnderFaults|GroupsSplit
race-simulations:
	go test -vet=off -race -timeout 60m -p 1 -run '^TestSim($(RACED))' $(SIMULATIONS)
	go test -vet=off -timeout 60m -p 1 -run '^Test(Sim|CommandsInDocuments|RedisRandom)' $(SIMULATIONS) ./integration/redis ./integration/deploy
race-packages:
	go test -vet=off -race -timeout 60m $$(go list ./... | grep -vxF "$$(go list $(SEQUENTIAL:%=./%) $(SIMULATIONS) $(PROCESSES))")
race-processes:
	go test -vet=off -race -timeout 60m -p 1 -skip '^Test(Sim|CommandsInDocuments|RedisRandom)' $(PROCESSES) $(SIMULATIONS)

# check is what every commit must pass: format, vet, staticcheck, the import diagram, and check-release.
check: ## format, vet, staticcheck, layers, and compatibility with releases
	@files=$$(gofmt -l .); if [ -n "$$files" ]; then echo "not formatted: $$files"; exit 1; fi
	go vet ./...
	go run $(STATICCHECK) ./...
	go test ./integration/rules
	@$(MAKE) --no-print-directory check-release

# check-release fails if something is gone that a release has: exported Go names, commands, flags, routes, Redis commands, JSON fields.
# It also compiles the recipes and examples of the newest release. It needs git's history.
check-release: ## only the compatibility with releases
	.ci/apidiff $(APIDIFF)
	.ci/examples
	go test -vet=off ./cmd/ringraft -run '^TestSurfaceOfReleasesStays$$'

# lint checks the shell, Java, JavaScript and Python files that release 1.0.0 does not have, and the workflow. It installs its tools.
lint: ## lint the files that are not Go
	.ci/lint

# FUZZTIME is the number of inputs for each target.
fuzz: ## run every fuzz target
	@.ci/fuzz $(FUZZTIME)

fuzz-build:
	@.ci/fuzz

# mutants plants faults, one after the other, and looks whether the tests find them;
# FAULTS="skipround localclock" plants only these.
mutants: ## plant faults, and see that tests find them
	go run ./integration/mutants $(FAULTS)

# soak runs tests under faults for SOAK, and leaves what was done and found in soak-out/report.txt. The logs are
# beside it. SOAKS chooses the tests, and COPIES runs each of them several times at once. LOG=bolt gives the nodes that log on disk.
# TestEverythingAtOnce needs root and the command ip.
SOAK ?= 10m
SOAKS ?= EverythingAtOnce|SimOrderHolds(WithCompression|OnSharedConnections)?$$|RedisRandom
COPIES ?= 1
soak: ## run tests under faults for a long time
	@.ci/soak '$(SOAK)' '$(SOAKS)' '$(COPIES)' '$(LOG)' $(SIMULATIONS) $(PROCESSES)

# month does WEEKS of an operator's routine work on a nearly full cluster, while job libraries use it. SEED repeats an order, and 0 draws
# one. WITNESS=1 makes one node a witness after the upgrade. It needs npm, Python and git's history.
WEEKS ?= 4
SEED ?= 0
month: ## do an operator's routine work on a full cluster
	go -C integration/redisclients test -count=1 -v -timeout 0 -run '^TestAnOperatorsMonth$(if $(WITNESS),WithAWitness)$$' . -weeks $(WEEKS) -seed $(SEED)

# flakes runs the tests of each package TIMES times, each time in a new process, and keeps the output of failures in soak-out.
# ONLY="./internal/op ./lru" runs only these packages.
TIMES ?= 50
ONLY ?= ./...
flakes: ## repeat the tests of each package
	@.ci/flakes $(TIMES) $(ONLY)

# walks plans changes of clusters and carries them out in models, in WALKS random ways each, while nodes come, go and fail.
WALKS ?= 1000000
walks: ## change clusters at random, in models
	go test ./placement ./shard/internal/members -count=1 -run 'RandomWalks|StepsKeepAMajority' -rapid.checks $(WALKS) -timeout 0
	go test ./placement -count=1 -v -run CopysetsOutlast -changes 1000

# siege lets hostile clients do at one node all that is known to hurt one, for SIEGE, while good
# clients use all nodes. It tells how long these had to wait, with and without the hostile ones.
SIEGE ?= 10m
siege: ## let hostile clients meet good ones
	@mkdir -p soak-out
	go test ./integration/process/fronts -count=1 -v -timeout 0 -run '^TestGoodClientsBesideHostileOnes$$' -siege $(SIEGE) >soak-out/siege 2>&1; status=$$?; \
	grep -v ' level=' soak-out/siege; exit $$status

# demo-jobs has BullMQ and Asynq do JOBS jobs each on a cluster of three nodes, and kills one of them ten times meanwhile. In the end it
# counts the jobs. It also needs Node.js 26 and npm.
JOBS ?= 100000
demo-jobs: ## run job queues while nodes are killed
	@command -v npm >/dev/null || { echo "npm is missing: install Node.js 26"; exit 1; }
	@cd integration/redisclients && go test -count=1 -timeout 0 -run '^TestNoJobIsLost$$' -jobs $(JOBS) -kills 10 -wait

# bench measures clusters of three nodes on this machine, and prints Markdown tables. integration/peers/README.md explains the rows and options.
ROWS ?= commands,reads,production,mixed,distance,overload,goclient,bullmq,memory,growth,restart,failover,sweep
RUNS ?= 3
TIME ?= 4s
ENTRIES ?= 1000000
RESTARTS ?= 3
DELAY ?= 0
LARGE_GB ?= 5
LARGE_TIME ?= 10m
MEASURE = exec bin/peers -rows "$(ROWS)" -runs $(RUNS) -time $(TIME) -delay $(DELAY) -entries $(ENTRIES) -restarts $(RESTARTS) -large-gb $(LARGE_GB) -large-time $(LARGE_TIME) -cases "$(CASES)" -old "$(OLD)"
bench: build bench-build ## measure Ringraft alone
	@$(MEASURE) -systems ringraft,standalone -out "$(or $(OUT),bench-out/bench.json)"

# bench-micro runs the micro-benchmarks of codec, memory, state machine and batcher, COUNT
# times, and compares them with the last run with BASELINE=1, if there is one. PACKAGES="raftfsm lru"
# runs only these, BENCH=Apply only what matches. Benchmarks of seconds are left out.
PACKAGES ?= internal/op lru raftfsm raftfsm/internal/snapshot shard shard/internal/batch
BENCH ?= .
COUNT ?= 10
bench-micro: ## run the micro-benchmarks
	@BASELINE=$(BASELINE) .ci/bench-micro $(BENCHSTAT) '$(BENCH)' $(COUNT) $(PACKAGES)

# bench-peers is bench with Redis, Valkey, etcd and NATS in turn. It installs or builds them into bin.
bench-peers: build bench-build ## measure Ringraft beside Redis, Valkey, etcd and NATS
	@$(MEASURE) -systems "$(SYSTEMS)" -out "$(or $(OUT),bench-out/peers.json)"

# bench-front is the short part of bench-peers that shows what the Redis front costs, in standalone mode beside Redis.
bench-front: ROWS = commands,mixed,distance
bench-front: SYSTEMS = standalone,redis
bench-front: CASES = ^GET.*16|^SET, 256|^Redis protocol|^Go client|^64 callers
bench-front: TIME = 1s
bench-front: OUT = bench-out/front.json
bench-front: bench-peers ## measure only the cost of the Redis protocol

# bench-tests runs the tests that measure, see integration/peers/README.md. They compare with the server REDIS. It takes about forty minutes.
REDIS ?= $(or $(RINGRAFT_ORACLE),$(shell command -v redis-server))
MEASURING = test -count=1 -v -timeout 0
bench-tests: ## run the tests that measure
	go $(MEASURING) ./integration/process -run '^TestCostOfAn(Archive|Undo)$$' -archive-cost
	go $(MEASURING) ./integration/process -run '^TestCostOfCompression$$' -compression-cost
	go $(MEASURING) ./integration/process/fronts -run '^TestTenantsDoNotHurtEachOther$$' -tenants 20s
	go $(MEASURING) ./integration/process -run '^TestGapAfterAKill$$' -long
	go -C integration/redisclients $(MEASURING) -run '^TestHitRate$$' -hit-requests 600000 -redis=$(REDIS)
	go -C integration/redisclients $(MEASURING) -run '^TestNetworkTable$$' -network-table -compare-redis=$(REDIS)
	go -C integration/redisclients $(MEASURING) -run '^TestRuleSpeed$$' -rule-rounds 15
	go -C integration/redisclients $(MEASURING) -run '^TestCacheSpeed$$' -cache-rounds 9 -redis=$(REDIS)
	go -C integration/redisclients $(MEASURING) -run '^TestCacheSpeed$$' -cache-rounds 9 -cache-callers 256 -redis=$(REDIS)
	go -C integration/redisclients $(MEASURING) -run '^TestMigrateImportSpeed$$' -import-mb 1000
	go -C integration/redisclients $(MEASURING) -run '^TestFirstLoadSpeed$$' -first-load-keys 2000000 -redis=$(REDIS)
	go -C integration/redisclients $(MEASURING) -run '^TestRecovery$$/sentinel' -faults silent,kill -clients '^(go-redis|rueidis|redis-py|ioredis|node-redis|Sidekiq|Predis)$$' -compare-redis=$(REDIS)
	go -C integration/redisclients $(MEASURING) -run '^TestWitnessCosts$$' -witness-mb 500

# profile records the compiler's CPU profile again. Run it before a release.
profile: PGO = off
profile: build bench-build ## record the compiler's CPU profile
	@rm -rf bench-out/profiles && mkdir -p bench-out/profiles
	bin/peers -systems standalone -rows commands,reads,bullmq -cases '× 16|^SET, 256|^LPUSH|prefix' -runs 1 -time 4s -profiles bench-out/profiles
	bin/peers -systems ringraft -rows sweep -cases '^(get|set), small, (HTTP|Go)' -runs 1 -time 12s -profiles bench-out/profiles
	bin/peers -systems ringraft -rows sharded -cases '^(six|6) nodes.*reads' -runs 1 -time 8s -profiles bench-out/profiles
	go tool pprof -proto bin/ringraft bench-out/profiles/* >cmd/ringraft/cpu.pgo

# plots draws the ratios to Redis in OUT as docs/plots/redis.svg.
plots: bench-build ## draw the results of bench-peers
	@bin/peers -plot "$(or $(OUT),bench-out/peers.json)" -plots docs/plots

bench-build:
	@go -C integration/peers build -o ../../bin/peers .

# check-peers is check and test of the module integration/peers, whose dependencies are many.
check-peers: ## check and test the benchmarks
	go -C integration/peers vet ./...
	cd integration/peers && go run $(STATICCHECK) ./...
	go -C integration/peers test $(if $(RACE),-race) ./...

# check-redisclients is check and test of the module that uses clusters through Redis
# clients that others wrote. Their results are never cached: Go does not see that they
# depend on the program.
check-redisclients: ## test with Redis client libraries
	go -C integration/redisclients vet ./...
	cd integration/redisclients && go run $(STATICCHECK) ./...
	go -C integration/redisclients test -count=1 $(if $(RACE),-race,-parallel 4) $(if $(SKIP),-skip '$(SKIP)') ./...

# check-dumps loads dump files into Ringraft and into Redis, and compares the contents: make check-dumps DUMPS='dir/*.rdb'.
check-dumps: ## compare the import of dump files with Redis
	@[ -n "$(wildcard $(DUMPS))" ] || { echo "DUMPS matches no file: give a pattern such as DUMPS='dir/*.rdb'"; exit 1; }
	go -C integration/redisclients test -count=1 -v -run '^TestMigrateGivenDumps$$' -dumps '$(abspath $(DUMPS))' -redis=$(REDIS)

# check-tracing is check and test of the module that makes spans for OpenTelemetry.
check-tracing: ## test the spans for OpenTelemetry
	go -C integration/tracing vet ./...
	cd integration/tracing && go run $(STATICCHECK) ./...
	go -C integration/tracing test $(if $(RACE),-race) ./...

# check-postgres is check and test of the module that puts package cache before PostgreSQL. POSTGRES is the directory of its programs.
check-postgres: ## test package cache in front of PostgreSQL
	go -C integration/postgres vet ./...
	cd integration/postgres && go run $(STATICCHECK) ./...
	go -C integration/postgres test -count=1 -v ./... -postgres '$(POSTGRES)'

# check-browser is check and test of the module that looks at the dashboard in Chromium. PICTURES=dir keeps what it has seen.
check-browser: ## test the dashboard in Chromium
	go -C integration/browser vet ./...
	cd integration/browser && go run $(STATICCHECK) ./...
	go -C integration/browser test -count=1 -v ./... $(if $(PICTURES),-pictures $(abspath $(PICTURES)))

# dist builds the programs for all platforms into dist, and packages for Debian and Red Hat. PLATFORMS=linux/amd64 builds
# only that one.
PLATFORMS ?= linux/amd64 linux/arm64 darwin/amd64 darwin/arm64
VERSION ?= $(shell sed -n 's/^const release = "v\(.*\)"/\1/p' server/version.go)
LINUX_ARCHS = $(patsubst linux/%,%,$(filter linux/%,$(PLATFORMS)))
dist: ## build programs and packages for all platforms
	@rm -rf dist
	@$(MAKE) --no-print-directory programs
	@deploy/packages/build.sh $(NFPM) $(VERSION) $(LINUX_ARCHS)

# programs builds only the programs of dist. PROGRAM=FILE takes a built one instead, if PLATFORMS names only its platform.
PROGRAM =
programs: ## build only the programs of dist
	@deploy/programs.sh '$(PLATFORMS)' '$(PROGRAM)' $(BUILD)

# image builds the container image for the Linux platforms, as dist/image.tar and dist/image-redis.tar. It needs no Docker.
image: ## build the container image
	@$(MAKE) --no-print-directory programs PLATFORMS="$(LINUX_ARCHS:%=linux/%)"
	@deploy/docker/build.sh $(VERSION) $(LINUX_ARCHS)

# release is dist and image, with the chart and SBOMs. It pushes the images and the chart to REGISTRY, where you must be logged in.
# Tools would take a name without a dot or a port for an account at Docker Hub.
release: ## build all, and push the image and the chart to REGISTRY
	@echo '$(REGISTRY)' | grep -qxE '(localhost|[a-z0-9-]+[.:][a-z0-9.:-]+)(/[a-z0-9._-]+)*' || \
		{ echo "REGISTRY must be HOST[:PORT][/PATH] in lower case, as in: make release REGISTRY=registry.example/team" >&2; exit 2; }
	@$(MAKE) --no-print-directory dist
	@deploy/docker/build.sh $(VERSION) $(LINUX_ARCHS)
	@deploy/publish.sh $(REGISTRY) $(VERSION) $(LINUX_ARCHS)

# check-chart checks the Helm chart, and starts nodes as it says. Needs helm.
check-chart: ## test the Helm chart
	helm lint --strict deploy/helm/ringraft
	@mkdir -p dist
	helm template ringraft deploy/helm/ringraft --values integration/deploy/testdata/chart.yaml >dist/chart.yaml
	go test -count=1 ./integration/deploy -run '^TestChart(Values|Changes|WithAWitness)?$$' -chart "$(CURDIR)/dist/chart.yaml"

clean: ## remove build output and cached test results
	rm -rf bin bench-out soak-out dist
	go clean -testcache
