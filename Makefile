# `make` lists the targets. `make run` and `make test` are all the set-up there is.

SHELL := /usr/bin/env bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help
MAKEFLAGS += --no-print-directory

GO         ?= go
BIN        := bin
RONDO      := $(BIN)/rondo
DATA       ?= ./data
LISTEN     ?= 127.0.0.1:6379
ARGS       ?=
FUZZTIME   ?= 1m
BLACKBOX   := ./internal/test
# Versions of the linters. They are fetched and built by the Go tool.
STATICCHECK  := honnef.co/go/tools/cmd/staticcheck@v0.8.2
GOLANGCILINT := github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.15.0
# Older lines are not checked by golangci-lint.
LINT_SINCE   ?= c0c2524

.PHONY: help
help: ## list the targets
	@echo "make <target>, with:"
	@sed -n 's/^\([a-z-]*\):.*## \(.*\)/  \1\t\2/p' $(MAKEFILE_LIST) | expand -t 16

.PHONY: build
build: ## build bin/rondo
	@mkdir -p $(BIN)
	$(GO) build -o $(RONDO) ./cmd/rondo

.PHONY: run
run: build ## build, and start a node on 127.0.0.1:6379 with its data in ./data (LISTEN=127.0.0.1:7000 DATA=dir ARGS="--durability always")
	@echo "Starting a node at $(LISTEN) (another address: make run LISTEN=host:port); Ctrl-C stops it. When it is ready it says what to try"
	@exec $(RONDO) server --listen $(LISTEN) --dir $(DATA) $(ARGS)

.PHONY: package
package: ## build .deb, .rpm and .tar.gz for amd64 and arm64 into bin/dist (ARCHES=amd64, VERSION=1.2.3)
	@GO="$(GO)" deploy/package/build

.PHONY: test
test: ## install what the tests need, run them all and end with a line of counts
	@.ci/tools clients
	@.ci/test

.PHONY: race
race: ## run the tests under the race detector
	RAPID_SEED=1 $(GO) test -race -timeout 30m ./...

.PHONY: lint
lint: ## gofmt, go vet, staticcheck and the rules of the house
	@unformatted=$$(gofmt -l $$(git ls-files --cached --others --exclude-standard '*.go')); \
	  if [ -n "$$unformatted" ]; then echo "not gofmt-clean:"; echo "$$unformatted"; exit 1; fi
	$(GO) vet ./...
	$(GO) vet -tags blackbox ./...
	$(GO) vet -tags clockoffset ./internal/node
	$(GO) run $(STATICCHECK) -tags blackbox ./...
	$(GO) test -count=1 ./internal/tool/lint

.PHONY: golangci
golangci: ## golangci-lint on the lines that are newer than LINT_SINCE (needs the git history; minutes the first time)
	$(GO) run $(GOLANGCILINT) run --allow-parallel-runners --new-from-rev=$(LINT_SINCE) ./...

.PHONY: fuzz
fuzz: ## run every fuzz target for FUZZTIME (1m)
	@.ci/fuzz $(FUZZTIME)

.PHONY: bench
bench: build ## put Redis and Rondo under the same load in turn and print both (ARGS="--only set/16")
	@.ci/tools test
	$(RONDO) bench compare $(ARGS)

COMMIT = --commit "$$(git describe --always --dirty 2>/dev/null || true)"
# bench-cluster and bench-disk replace their tables in this page. With PAGE= they only print.
PAGE ?= docs/benchmarks.md

.PHONY: bench-cluster
bench-cluster: build ## three nodes under load over all slots: CPU of all of them for an operation; writes its table in docs/benchmarks.md (ARGS="--profile bin/profiles")
	@.ci/tools test
	$(RONDO) bench cluster --page "$(PAGE)" $(COMMIT) $(ARGS)

.PHONY: bench-disk
bench-disk: build ## a node beside Kvrocks with data larger than memory; writes its tables in docs/benchmarks.md (ARGS="--run base,matrix,cold,latency --memory 128mb")
	@.ci/tools kvrocks
	PATH="$$PATH:$(abspath $(BIN))/kvrocks/bin" $(RONDO) bench disk --page "$(PAGE)" $(COMMIT) $(ARGS)

REPORT ?= 12m

.PHONY: bench-report
bench-report: build ## write docs/benchmarks.md: YCSB and commands beside Redis, a node's death, pictures; 18 minutes (REPORT=30s: a short form)
	@.ci/tools test
	$(RONDO) bench report --time $(REPORT) $(COMMIT) $(ARGS)

.PHONY: cover
cover: ## run the tests and print the coverage of each package
	@mkdir -p $(BIN)
	RAPID_SEED=1 $(GO) test -coverprofile=$(BIN)/cover.out -coverpkg=./... ./...
	@$(GO) tool cover -func=$(BIN)/cover.out | tail -n 1
	@echo "by line: go tool cover -html=$(BIN)/cover.out"

.PHONY: docs
docs: ## write docs/configuration.md from the table of settings
	$(GO) run ./cmd/rondo config docs docs/configuration.md

.PHONY: clients
clients: ## each client library against a node and rings of 3 and 5, a node killed under load (ARGS="-run ClusterClients/5")
	@.ci/tools clients
	$(GO) test -tags blackbox -count=1 -timeout 60m -v $(BLACKBOX)/clients $(ARGS)

.PHONY: console
console: ## the web console in Chromium while nodes join and are killed; screenshots go to bin/console (CONSOLE_LOAD)
	@.ci/tools clients
	@mkdir -p $(BIN)/console
	SCREENSHOTS=$(abspath $(BIN))/console $(GO) test -tags blackbox -count=1 -timeout 10m -v $(BLACKBOX)/console $(ARGS)

.PHONY: differential
differential: ## compare a node and a cluster with redis-server: 500000 random commands and 50000 scripts each, 50000 Lua programs, 10000 dumped values (DIFF_COMMANDS, DIFF_SCRIPTS, DIFF_PROGRAMS, DIFF_VALUES, DIFF_SEED)
	@.ci/tools test
	$(GO) test -tags blackbox -count=1 -timeout 180m -v $(BLACKBOX)/differential $(ARGS)

.PHONY: crash
crash: ## kill -9 under load, 20 rounds at each durability
	$(GO) test -tags blackbox -count=1 -timeout 60m -v $(BLACKBOX)/crash

.PHONY: hostile
hostile: ## clients that misbehave
	$(GO) test -tags blackbox -count=1 -timeout 60m -v $(BLACKBOX)/hostile

.PHONY: bigdata
bigdata: ## a data set larger than the caches (needs 10 GB of disk)
	$(GO) test -tags blackbox -count=1 -timeout 60m -v $(BLACKBOX)/bigdata

.PHONY: growth
growth: ## a node grows to KEYS (20000000): cost, memory, disk, write amplification; restarts after kill -9 with full logs
	$(GO) test -tags blackbox -count=1 -timeout 60m -run TestGrowth -v $(BLACKBOX)/scale

.PHONY: contention
contention: ## SET and GET with GOMAXPROCS 1 and 2 in ROUNDS (8) on KEYS (1000000); the worst waits of the mutex and block profiles
	$(GO) test -tags blackbox -count=1 -timeout 30m -run TestContention -v $(BLACKBOX)/scale

.PHONY: ring
ring: ## a ring of NODES (40) processes: the time to form, to notice a death and to add a node; what an idle node uses (SLOTS, IDLE)
	$(GO) test -tags blackbox -count=1 -timeout 30m -run TestRing -v $(BLACKBOX)/scale

.PHONY: rates
rates: ## CPU for each row of scrub, repair, the count after a crash and a move, with KEYS (200000) values of VALUE (1000) bytes
	$(GO) test -tags blackbox -count=1 -timeout 30m -run TestRates -v $(BLACKBOX)/scale

# Seeds of the simulator: SEEDS of them from SEED on.
SEEDS ?= 2000
SEED  ?= 1

.PHONY: sim
sim: ## simulate SEEDS (2000) whole clusters from SEED (1) on, with faults, and check what they promise
	@mkdir -p $(BIN)
	$(GO) build -o $(BIN)/sim ./internal/tool/sim
	$(BIN)/sim -seeds $(SEEDS) -seed $(SEED) $(ARGS)

.PHONY: mutants
mutants: ## break the code on purpose, in copies, and see the simulator catch each break (ARGS="-only skip-write-back")
	$(GO) run ./internal/tool/mutants $(ARGS)

.PHONY: chaos
chaos: ## faults on a real cluster, short: a kill, a stop, a cut, a slow link, a rolling restart; levels; hints
	@.ci/tools test
	$(GO) test -tags blackbox -count=1 -short -timeout 10m -v $(BLACKBOX)/chaos

.PHONY: chaos-long
chaos-long: ## all faults in turn on 3 and 5 nodes for CHAOS (30m), and make hints
	@.ci/tools test
	CHAOS=$${CHAOS:-30m} $(GO) test -tags blackbox -count=1 -timeout 90m -v $(BLACKBOX)/chaos

LINEAR ?= 30m

# Runs the test $(2) on 3 and on 5 nodes and the tests $(3) at the same time, with the variable $(1). The logs go to bin/<target>.
# Each run is a process, because it needs a network namespace of its own.
define under-faults
	@mkdir -p $(BIN)/$@
	$(GO) build -o $(BIN)/$@/rondo ./cmd/rondo
	$(GO) build -tags clockoffset -o $(BIN)/$@/rondo-offset ./cmd/rondo
	$(GO) test -tags blackbox -c -o $(BIN)/$@/test $(BLACKBOX)/chaos
	@cd $(BIN)/$@; export $(1)=$($(1)) REQUIRE_TOOLS=1 RONDO_BIN=$$PWD/rondo CHAOS_OFFSET_BIN=$$PWD/rondo-offset; \
	  run() { ./test -test.v -test.timeout 0 -test.run "$$2" 2>&1 | tee $$1.log | sed -u "s/^/$$1: /"; }; \
	  run 3 $(2)/3_nodes & three=$$!; run 5 $(2)/5_nodes & five=$$!; status=0; \
	  run control '$(3)' || status=1; \
	  wait $$three || status=1; wait $$five || status=1; \
	  grep -E '^ *--- ' 3.log 5.log control.log; exit $$status
endef

.PHONY: linear
linear: ## check histories at LINEAR on 3 and 5 nodes under faults for LINEAR (30m); QUORUM must fail the check; the gap in writes after a failure
	$(call under-faults,LINEAR,TestLinear,TestQuorumIsNotLinear|TestFailoverGap)

TRANSACTIONS ?= 30m

.PHONY: transactions
transactions: ## check transfers and list appends over slots on 3 and 5 nodes under faults for TRANSACTIONS (30m); how long keys stay locked after a kill
	$(call under-faults,TRANSACTIONS,TestTransactions,TestMultiBySlotIsNotAtomic|TestLockedAfterKill)

.PHONY: hints
hints: ## a node is away while HINTS (100000) keys are written, and is brought level by hints
	@.ci/tools test
	$(GO) test -tags blackbox -count=1 -timeout 10m -run TestHints -v $(BLACKBOX)/chaos

.PHONY: split
split: ## two of five nodes lose the others for SPLIT (60) seconds; both sides write to the same hashes and sets
	@.ci/tools test
	$(GO) test -tags blackbox -count=1 -timeout 10m -run TestSplit -v $(BLACKBOX)/chaos

.PHONY: siblings
siblings: ## carts edited on both sides of a split of SPLIT (60) seconds; WRITERS (1000) on one key; siblings through repair, moves, restore
	$(GO) test -tags blackbox -count=1 -timeout 10m -run TestCarts -v $(BLACKBOX)/chaos
	$(GO) test -tags blackbox -count=1 -timeout 20m -v $(BLACKBOX)/siblings $(ARGS)

TIME ?= 10m

.PHONY: tracking
tracking: ## cached reads at every node for TIME (10m) while others write and nodes are killed, stopped and cut off
	@.ci/tools test
	TRACKING=$(TIME) $(GO) test -tags blackbox -count=1 -timeout 120m -run TestTracking -v $(BLACKBOX)/chaos

.PHONY: acl
acl: ## ACL_DECISIONS (100000) random ACL decisions beside redis-server's, on a node and on a ring (SEED=n for others)
	$(GO) test -tags blackbox -count=1 -timeout 30m -v $(BLACKBOX)/acl $(ARGS)

.PHONY: certs
certs: ## set up secure clusters as the manual says; add, wipe and move a node; renew the certificates
	$(GO) test -tags blackbox -count=1 -timeout 10m -run 'TestCluster|TestLifeOf' -v $(BLACKBOX)/manual

.PHONY: queue
queue: ## a queue of QUEUE_RATE (2000) jobs a second for QUEUE (300) seconds on three nodes, one of them killed; every job is done
	$(GO) test -tags blackbox -count=1 -timeout 30m -run TestQueue -v $(BLACKBOX)/queue

.PHONY: workers
workers: ## seven job queues on rings of 3 and 5 while nodes are killed and join; no job is lost (WORKER_JOBS, WORKER_KILLS, ARGS="-run Applications/RQ/ring5")
	@.ci/tools workers
	$(GO) test -tags blackbox -count=1 -timeout 90m -run TestApplications -v $(BLACKBOX)/workers $(ARGS)

.PHONY: bench-bullmq
bench-bullmq: ## one BullMQ queue on three nodes, without a hash tag and with one: jobs a second, CPU for a job (BULLMQ_JOBS, ROUNDS)
	@.ci/tools clients
	$(GO) test -tags blackbox -count=1 -timeout 60m -run TestBullMQRate -v $(BLACKBOX)/workers

.PHONY: collections
collections: ## a hash, a set, a sorted set and a list of ELEMENTS (1000000): what writes, reads and DEL take
	$(GO) test -tags blackbox -count=1 -timeout 30m -run TestLongCollections -v $(BLACKBOX)/collections

.PHONY: streams
streams: ## a stream of ENTRIES (10000000) beside one of 1000: CPU of each command; the disk space of a capped stream
	$(GO) test -tags blackbox -count=1 -timeout 90m -v $(BLACKBOX)/streams $(ARGS)

.PHONY: redis-benchmark
redis-benchmark: ## redis-benchmark's default tests on both ports of a node and of a ring; their CPU beside Redis (REQUESTS, ROUNDS)
	@.ci/tools test
	$(GO) test -tags blackbox -count=1 -timeout 60m -run 'TestDefaultList|TestCPU' -v $(BLACKBOX)/collections

.PHONY: bench-setbit
bench-setbit: ## CPU for SETBIT in 16 MB and in 1 KB, without and with a pipeline (REQUESTS, ROUNDS)
	$(GO) test -tags blackbox -count=1 -run TestSetBitByLength -v $(BLACKBOX)/collections

.PHONY: churn
churn: ## keys with a TTL and a queue for CHURN (600) seconds on three nodes: disks and memory level off; CHURN_CHART=file.svg draws it
	CHURN_CHART=$(abspath $(CHURN_CHART)) $(GO) test -tags blackbox -count=1 -timeout 60m -run TestLevelsOff -v $(BLACKBOX)/churn

.PHONY: moves
moves: ## nodes join, leave, are replaced and killed under load, a ring of 1000000 keys; two datacenters (MOVES_KEYS, MOVES_RATE)
	@.ci/tools test
	$(GO) test -tags blackbox -count=1 -timeout 60m -v $(BLACKBOX)/moves $(ARGS)
	$(GO) test -tags blackbox -count=1 -timeout 10m -v -run TestDatacenters $(BLACKBOX)/chaos

.PHONY: backups
backups: ## back up to a directory and to SeaweedFS under load, with kills, damage and prunes
	@.ci/tools seaweedfs
	PATH="$$PATH:$(abspath $(BIN))/seaweedfs/bin" $(GO) test -tags blackbox -count=1 -p 1 -timeout 20m -v ./internal/backup/repository $(BLACKBOX)/backups $(ARGS)

.PHONY: migrate
migrate: ## MIGRATE_KEYS (1000000) move under load from Redis, a Redis Cluster, Redis 8 and Valkey to a ring and back, with kills (MIGRATE_SOURCES, MIGRATE_KILLS)
	@.ci/tools test
	@.ci/tools servers
	@.ci/tools kvrocks
	REDIS_8="$${REDIS_8:-$$(command -v $(abspath $(BIN))/redis8/bin/redis-server)}" VALKEY="$${VALKEY:-$$(command -v $(abspath $(BIN))/valkey/bin/valkey-server)}" \
	  KVROCKS="$${KVROCKS:-$$(command -v kvrocks || command -v $(abspath $(BIN))/kvrocks/bin/kvrocks)}" \
	  $(GO) test -tags blackbox -count=1 -timeout 120m -v $(BLACKBOX)/migrate $(ARGS)

.PHONY: monitoring
monitoring: ## Prometheus scrapes two rings and a standalone node: every query of the dashboard returns data; killed nodes fire their alerts (3 minutes)
	@.ci/tools prometheus
	$(GO) test -tags blackbox -count=1 -timeout 15m -v $(BLACKBOX)/monitoring $(ARGS)

.PHONY: upgrade
upgrade: ## upgrade a cluster from commits c0c2524 and 010f5807 node by node under load; open data directories of formats 1 to 8 (builds old commits)
	$(GO) test -tags blackbox -count=1 -timeout 30m -v $(BLACKBOX)/upgrade $(ARGS)

.PHONY: test-packages
test-packages: ## as root: install, upgrade and remove the packages in a clean Debian; run the compose and Kubernetes files in namespaces (ARGS="-run Deb")
	@.ci/tools test-packages
	PATH="$$PATH:/usr/sbin:$(or $(dir $(KUBE_APISERVER)),$(abspath $(BIN))/kubernetes/bin)" $(GO) test -tags blackbox -count=1 -timeout 60m -v $(BLACKBOX)/packages $(ARGS)

.PHONY: soak
soak: ## all random tests with fresh seeds; the simulator, the differential and the crash tests for an hour each
	@.ci/soak

.PHONY: clean
clean: ## remove bin; the data directory stays
	rm -rf $(BIN)
