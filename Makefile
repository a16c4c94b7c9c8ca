# `make` lists the targets. `make run` and `make test` are all the set-up there is.
# In that list, "##@" starts a group, and "##" describes a target in at most 60 characters.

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
WITH_KVROCKS = KVROCKS="$${KVROCKS:-$$(command -v kvrocks || command -v $(abspath $(BIN))/kvrocks/bin/kvrocks)}"
# Versions of the linters. They are fetched and built by the Go tool.
STATICCHECK  := honnef.co/go/tools/cmd/staticcheck@v0.8.2
GOLANGCILINT := github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.15.0
# Older lines are not checked by golangci-lint.
LINT_SINCE   ?= c0c2524

##@ Build and run

.PHONY: help
help: ## list the targets
	@awk -F ':.*## ' '/^##@/ { print substr($$0, 5) } /^[a-z-]+:.*## / { printf "  %-16s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)
	@echo "The comment above a target in the Makefile names its variables."

.PHONY: build
build: ## build bin/rondo
	@mkdir -p $(BIN)
	$(GO) build -o $(RONDO) ./cmd/rondo

# Build, and start a node on 127.0.0.1:6379 with its data in ./data (LISTEN=127.0.0.1:7000 DATA=dir ARGS="--durability always").
.PHONY: run
run: build ## start a node on 127.0.0.1:6379 (LISTEN, DATA, ARGS)
	@echo "Starting a node at $(LISTEN) (another address: make run LISTEN=host:port); Ctrl-C stops it. When it is ready it says what to try"
	@exec $(RONDO) server --listen $(LISTEN) --dir $(DATA) $(ARGS)

# Build .deb, .rpm and .tar.gz for amd64 and arm64 into bin/dist (ARCHES=amd64, VERSION=1.2.3).
.PHONY: package
package: ## build .deb, .rpm and .tar.gz into bin/dist
	@GO="$(GO)" deploy/package/build

.PHONY: docs
docs: ## write docs/configuration.md from the table of settings
	$(GO) run ./cmd/rondo config docs docs/configuration.md

.PHONY: clean
clean: ## remove bin; the data directory stays
	rm -rf $(BIN)

##@ Test suites

# FULL=1 runs all seeds of the random tests.
.PHONY: test
test: ## the quick suite; it needs no root and no browser
	@.ci/test

.PHONY: ci
ci: ## what CI runs: test, short system tests, linters (root)
	@.ci/run

.PHONY: ci-full
ci-full: ## ci with all seeds and the slowest system tests (root)
	@FULL=1 .ci/run

# Every target that has a verdict, except soak, whose seeds differ in each run. chaos-long includes chaos, hints and split.
CHECKS ?= ci-full sim mutants race upgrade crash full-disks large-nodes hostile acl certs differential clients console workers sentinel redis-benchmark \
  collections streams siblings queue tracking moves recipes datacenters backups tiers embedding exports migrate monitoring churn bigdata growth ring \
  documents linear transactions once sick endurance chaos-long test-packages fuzz
# The variables on the command line that can change the result of a check.
CHECK_VARIABLES = $(foreach v,$(filter-out CHECKS AGAIN,$(sort $(.VARIABLES))),$(if $(findstring command,$(origin $v)),$v))

# CHECKS="sim race" chooses a subset, and AGAIN=1 repeats the checks that have passed. The logs go to bin/release-check.
.PHONY: release-check
release-check: export SETTINGS = $(foreach v,$(strip $(CHECK_VARIABLES)),$v=$($v))
release-check: ## all long checks; it resumes where it stopped (CHECKS)
	@.ci/release-check $(CHECKS)

##@ Checks of the code

.PHONY: lint
lint: ## gofmt, go vet, staticcheck and the house rules
	@unformatted=$$(gofmt -l $$(git ls-files --cached --others --exclude-standard '*.go')); \
	  if [ -n "$$unformatted" ]; then echo "not gofmt-clean:"; echo "$$unformatted"; exit 1; fi
	$(GO) vet ./...
	$(GO) vet -tags blackbox ./...
	$(GO) vet -tags clockoffset ./internal/node
	$(GO) run $(STATICCHECK) -tags blackbox ./...
	$(GO) test -count=1 ./internal/tool/lint

# golangci-lint on the lines that are newer than LINT_SINCE (needs the git history; minutes the first time).
# Above its limit for renames, git would count the lines of moved files as new.
.PHONY: golangci
golangci: ## golangci-lint on new lines
	GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=diff.renameLimit GIT_CONFIG_VALUE_0=20000 \
	  $(GO) run $(GOLANGCILINT) run --allow-parallel-runners --new-from-rev=$(LINT_SINCE) ./...

# The check is a module of its own, so ./... does not include its tests. It needs the git history.
.PHONY: api
api: ## the public packages are compatible with the last release
	$(GO) -C internal/tool/api test .
	$(GO) -C internal/tool/api run .

.PHONY: race
race: ## the unit tests under the race detector
	@.ci/tools quick
	source .ci/servers.sh; RAPID_SEED=1 $(GO) test -race -timeout 120m ./...

.PHONY: cover
cover: ## the unit tests with their coverage
	@mkdir -p $(BIN)
	RAPID_SEED=1 $(GO) test -coverprofile=$(BIN)/cover.out -coverpkg=./... ./...
	@$(GO) tool cover -func=$(BIN)/cover.out | tail -n 1
	@echo "by line: go tool cover -html=$(BIN)/cover.out"

.PHONY: fuzz
fuzz: ## every fuzz target for FUZZTIME (1m)
	@.ci/fuzz $(FUZZTIME)

# Seeds of the simulator: SEEDS of them from SEED on.
SEEDS ?= 2000
SEED  ?= 1

# Simulate SEEDS (2000) whole clusters from SEED (1) on, with faults, and check what they promise.
.PHONY: sim
sim: ## simulate SEEDS (2000) clusters with faults
	@mkdir -p $(BIN)
	$(GO) build -o $(BIN)/sim ./internal/tool/sim
	$(BIN)/sim -seeds $(SEEDS) -seed $(SEED) $(ARGS)

# Break the code on purpose, in copies, and see the simulator catch each break (ARGS="-only skip-write-back").
.PHONY: mutants
mutants: ## break the code on purpose; the tests must notice
	$(GO) run ./internal/tool/mutants $(ARGS)

# All random tests with fresh seeds; the simulator, the differential and the crash tests for an hour each.
.PHONY: soak
soak: ## all random tests with fresh seeds, for hours
	@.ci/soak

##@ Compatibility with Redis

# Compare a node and a cluster with redis-server: 500000 random commands and 50000 scripts each, 50000 Lua programs, 10000 dumped values
# (DIFF_COMMANDS, DIFF_SCRIPTS, DIFF_PROGRAMS, DIFF_VALUES, DIFF_SEED). ARGS="-run TestRedis74" compares only with Redis 7.4.
.PHONY: differential
differential: ## compare random commands with Redis and Valkey
	@.ci/tools test
	@.ci/tools servers
	@.ci/tools redis72
	@.ci/tools redis74
	source .ci/servers.sh; $(GO) test -tags blackbox -count=1 -timeout 180m -v $(BLACKBOX)/differential $(ARGS)

# COMMANDS (100000) and CLUSTER_COMMANDS (20000) random JSON commands beside Kvrocks (SEED); three client libraries; a network split.
.PHONY: documents
documents: ## JSON and Bloom filters: Kvrocks, clients, a split (root)
	@.ci/tools clients
	@.ci/tools kvrocks
	$(WITH_KVROCKS) $(GO) test -tags blackbox -count=1 -timeout 60m -run 'TestAgreesWithKvrocks|TestDocuments' -v \
	  $(BLACKBOX)/{documents,clients,chaos} $(ARGS)

# ACL_DECISIONS (100000) random ACL decisions beside redis-server's, on a node and on a cluster (SEED=n for others).
.PHONY: acl
acl: ## compare random ACL decisions with Redis
	$(GO) test -tags blackbox -count=1 -timeout 30m -v $(BLACKBOX)/acl $(ARGS)

# Each client library against a node and clusters of 3 and 5, a node killed under load (ARGS="-run ClusterClients/5").
.PHONY: clients
clients: ## client libraries, while a node is killed
	@.ci/tools clients
	$(GO) test -tags blackbox -count=1 -timeout 60m -v $(BLACKBOX)/clients $(ARGS)

# Seven job queues on clusters of 3 and 5 while nodes are killed and join; no job is lost (WORKER_JOBS, WORKER_KILLS, ARGS="-run
# Applications/RQ/ring5").
.PHONY: workers
workers: ## job queues, while nodes are killed and join
	@.ci/tools workers
	$(GO) test -tags blackbox -count=1 -timeout 90m -run 'TestApplications|TestBullMQBacklog' -v $(BLACKBOX)/workers $(ARGS)

# Installs BullMQ in bin/<target>, for a test that has no network.
define install-bullmq
	@mkdir -p $(BIN)/$@
	cp $(BLACKBOX)/workers/testdata/package*.json $(BIN)/$@
	cd $(BIN)/$@ && npm ci --prefer-offline --no-audit --no-fund --ignore-scripts
endef

SENTINEL_TRIALS ?= 5

# As root: five clients through Sentinel while their node is killed, paused, cut off and restarted SENTINEL_TRIALS (5) times, beside Redis.
.PHONY: sentinel
sentinel: ## clients through Sentinel, while their node fails (root)
	@.ci/tools workers
	$(install-bullmq)
	NODE_PATH=$(abspath $(BIN))/sentinel/node_modules SENTINEL_TRIALS=$(SENTINEL_TRIALS) REQUIRE_TOOLS=1 \
	  $(GO) test -tags blackbox -count=1 -timeout 30m -parallel 2 -run TestSentinel -v $(BLACKBOX)/chaos

# redis-benchmark's default tests on both ports of a node and of a cluster; their CPU beside Redis (REQUESTS, ROUNDS).
.PHONY: redis-benchmark
redis-benchmark: ## the default tests of redis-benchmark
	@.ci/tools test
	$(GO) test -tags blackbox -count=1 -timeout 60m -run 'TestDefaultList|TestCPU' -v $(BLACKBOX)/collections

##@ Faults

.PHONY: full-disks
full-disks: ## fill all disks, delete, and write again (root)
	$(GO) test -tags blackbox -count=1 -timeout 60m -v $(BLACKBOX)/fulldisk $(ARGS)

.PHONY: audit
audit: ## remove a row from one of three nodes with KEYS (100000) keys, and let the audit repair it
	$(GO) test -tags blackbox -count=1 -timeout 30m -v -run TestAudit $(BLACKBOX)/crash

.PHONY: crash
crash: ## kill -9 under load, 20 rounds at each durability
	$(GO) test -tags blackbox -count=1 -timeout 60m -v $(BLACKBOX)/crash

.PHONY: hostile
hostile: ## clients that misbehave
	$(GO) test -tags blackbox -count=1 -timeout 60m -v $(BLACKBOX)/hostile

# Faults on a real cluster, short: a kill, a stop, a cut, a slow link, a rolling restart; levels; hints.
.PHONY: chaos
chaos: ## kills, pauses, cuts and slow links, once each
	@.ci/tools test
	$(GO) test -tags blackbox -count=1 -short -timeout 20m -v $(BLACKBOX)/chaos

# All faults in turn on 3 and 5 nodes for CHAOS (30m), and make hints.
.PHONY: chaos-long
chaos-long: ## all faults on 3 and 5 nodes for CHAOS (30m)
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

# Check histories at LINEAR on 3 and 5 nodes under faults for LINEAR (30m); QUORUM must fail the check; the gap in writes after a failure.
.PHONY: linear
linear: ## check LINEAR histories under faults for LINEAR (30m)
	$(call under-faults,LINEAR,TestLinear,TestQuorumIsNotLinear|TestFailoverGap)

TRANSACTIONS ?= 30m

# Check transfers and list appends over slots on 3 and 5 nodes under faults for TRANSACTIONS (30m); how long keys stay locked after a kill.
.PHONY: transactions
transactions: ## check transactions under faults for TRANSACTIONS (30m)
	$(call under-faults,TRANSACTIONS,TestTransactions,TestMultiBySlotIsNotAtomic|TestLockedAfterKill)

ENDURANCE ?= 1h

# BullMQ, a cache, transfers, a stream and JSON on five nodes with a tier, through faults and backups. No write is lost, and nothing leaks.
.PHONY: endurance
endurance: ## applications under faults for ENDURANCE (1h) (root)
	@.ci/tools workers
	$(install-bullmq)
	NODE_PATH=$(abspath $(BIN))/$@/node_modules ENDURANCE=$(ENDURANCE) REQUIRE_TOOLS=1 \
	  $(GO) test -tags blackbox -count=1 -timeout 0 -run TestEndurance -v $(BLACKBOX)/chaos

# One node of three has a full, slow or hanging disk, or too little CPU. The rate is compared with the rate beside a dead node.
.PHONY: sick
sick: ## clients beside a sick node (root)
	$(GO) test -tags blackbox -count=1 -timeout 30m -v $(BLACKBOX)/sick $(ARGS)

# INCR, LPUSH and BRPOP while other nodes are killed KILLS (30) times, and while a link is cut.
.PHONY: once
once: ## writes run exactly once through kills and a cut link
	@.ci/tools test
	$(GO) test -tags blackbox -count=1 -timeout 30m -run TestOnce -v $(BLACKBOX)/chaos $(ARGS)

# A node is down while HINTS (100000) keys are written, and catches up through hints.
.PHONY: hints
hints: ## a node that was down catches up through hints
	@.ci/tools test
	$(GO) test -tags blackbox -count=1 -timeout 10m -run TestHints -v $(BLACKBOX)/chaos

# Two of five nodes lose the others for SPLIT (60) seconds; both sides write to the same hashes and sets.
.PHONY: split
split: ## both sides of a network split write the same keys
	@.ci/tools test
	$(GO) test -tags blackbox -count=1 -timeout 10m -run TestSplit -v $(BLACKBOX)/chaos

# Carts edited on both sides of a split of SPLIT (60) seconds; WRITERS (1000) on one key; siblings through repair, moves, restore.
.PHONY: siblings
siblings: ## concurrent versions through splits, repair and restore
	$(GO) test -tags blackbox -count=1 -timeout 10m -run TestCarts -v $(BLACKBOX)/chaos
	$(GO) test -tags blackbox -count=1 -timeout 20m -v $(BLACKBOX)/siblings $(ARGS)

TIME ?= 10m

# Cached reads at every node for TIME (10m) while others write and nodes are killed, stopped and cut off.
.PHONY: tracking
tracking: ## client-side caches under faults for TIME (10m)
	@.ci/tools test
	TRACKING=$(TIME) $(GO) test -tags blackbox -count=1 -timeout 120m -run TestTracking -v $(BLACKBOX)/chaos

# A queue of QUEUE_RATE (2000) jobs a second for QUEUE (300) seconds on three nodes, one of them killed; every job is done.
.PHONY: queue
queue: ## a queue loses no job while a node is killed
	$(GO) test -tags blackbox -count=1 -timeout 30m -run TestQueue -v $(BLACKBOX)/queue

##@ Operations

# Nodes join, leave, are replaced and killed under load, a cluster of 1000000 keys; two datacenters (MOVES_KEYS, MOVES_RATE).
.PHONY: moves
moves: ## nodes join, leave and are replaced under load
	@.ci/tools test
	$(GO) test -tags blackbox -count=1 -timeout 60m -v $(BLACKBOX)/moves $(ARGS)
	$(GO) test -tags blackbox -count=1 -timeout 10m -v -run TestDatacenters $(BLACKBOX)/chaos

.PHONY: recipes
recipes: ## grow and replace a node; run the README and HAProxy (root)
	@.ci/tools clients
	$(GO) test -tags blackbox -count=1 -timeout 15m -v -run 'TestGrow|TestHAProxy|TestReadme' $(BLACKBOX)/manual

# The recipes of docs/datacenters.md under load, over delayed links. Needs root.
.PHONY: datacenters
datacenters: ## a cluster gains a second datacenter and loses the first
	@.ci/tools test
	$(GO) test -tags blackbox -count=1 -timeout 15m -v -run TestSecondDatacenter $(BLACKBOX)/chaos

# Upgrade a cluster from commits c0c2524 and 010f5807 node by node under load; open data directories of formats 1 to 8 (builds old commits).
.PHONY: upgrade
upgrade: ## upgrade a cluster under load; open old data
	$(GO) test -tags blackbox -count=1 -timeout 30m -v $(BLACKBOX)/upgrade $(ARGS)

# Back up to a directory and to SeaweedFS under load, with kills, damage and prunes.
.PHONY: backups
backups: ## back up under load, with kills and damage
	@.ci/tools seaweedfs
	PATH="$$PATH:$(abspath $(BIN))/seaweedfs/bin" $(GO) test -tags blackbox -count=1 -p 1 -timeout 60m -v ./internal/backup/repository $(BLACKBOX)/backups $(ARGS)

# Tiered storage against SeaweedFS. The largest test needs 35 GB of disk (ARGS="-run Kills").
.PHONY: tiers
tiers: ## cold data in S3, with kills, outages and restores
	@.ci/tools seaweedfs
	PATH="$$PATH:$(abspath $(BIN))/seaweedfs/bin" $(GO) test -tags blackbox -count=1 -timeout 180m -p 1 -v ./internal/tier/location $(BLACKBOX)/tiers $(ARGS)

.PHONY: embedding
embedding: ## 100 starts inside a Go program; an outside module; the Unix socket
	STARTS=100 $(GO) test -tags blackbox -count=1 -timeout 30m -v ./embedded/...
	$(GO) test -tags blackbox -count=1 -timeout 30m -v -run 'OutsideModule|UnixSocket' $(BLACKBOX)/embedding $(BLACKBOX)/cli

.PHONY: exports
exports: ## export RDB files, and load them into Redis and Valkey
	@.ci/tools test
	@.ci/tools servers
	source .ci/servers.sh; $(GO) test -tags blackbox -count=1 -timeout 60m -v $(BLACKBOX)/export $(ARGS)

# MIGRATE_KEYS (1000000) move under load from Redis, a Redis Cluster, Redis 8 and Valkey to a cluster and back, with kills (MIGRATE_SOURCES,
# MIGRATE_KILLS).
.PHONY: migrate
migrate: ## move keys from Redis and Valkey, and back
	@.ci/tools test
	@.ci/tools servers
	@.ci/tools kvrocks
	source .ci/servers.sh; $(WITH_KVROCKS) $(GO) test -tags blackbox -count=1 -timeout 180m -v $(BLACKBOX)/migrate $(ARGS)

# Set up secure clusters as the manual says; add, wipe and move a node; renew the certificates.
.PHONY: certs
certs: ## set up secure clusters; renew their certificates
	$(GO) test -tags blackbox -count=1 -timeout 10m -run 'TestCluster|TestLifeOf' -v $(BLACKBOX)/manual

# The web console in Chromium while nodes join and are killed; screenshots go to bin/console (CONSOLE_LOAD).
.PHONY: console
console: ## the web console in Chromium
	@.ci/tools clients
	@mkdir -p $(BIN)/console
	SCREENSHOTS=$(abspath $(BIN))/console $(GO) test -tags blackbox -count=1 -timeout 10m -v $(BLACKBOX)/console $(ARGS)

# Prometheus scrapes two clusters and a standalone node: every query of the dashboard returns data; killed nodes fire their alerts (3
# minutes).
.PHONY: monitoring
monitoring: ## the dashboard and the alerts in Prometheus
	@.ci/tools prometheus
	$(GO) test -tags blackbox -count=1 -timeout 15m -v $(BLACKBOX)/monitoring $(ARGS)

HELM_DIR = $(or $(dir $(HELM)),$(abspath $(BIN))/helm/bin)

.PHONY: manifest
manifest: ## generate the Kubernetes manifest from the Helm chart
	@.ci/tools helm
	text=$$(PATH="$$PATH:$(HELM_DIR)" deploy/helm/manifest) && printf '%s\n' "$$text" >deploy/kubernetes/rondo.yaml

# As root: install, upgrade and remove the packages in a clean Debian; run the compose and Kubernetes files in namespaces (ARGS="-run Deb").
.PHONY: test-packages
test-packages: ## install the packages in a clean Debian (root)
	@.ci/tools test-packages && .ci/tools helm && .ci/tools seaweedfs && .ci/tools prometheus
	PATH="$$PATH:/usr/sbin:$(HELM_DIR):$(abspath $(BIN))/seaweedfs/bin:$(or $(dir $(KUBE_APISERVER)),$(abspath $(BIN))/kubernetes/bin)" $(GO) test -tags blackbox -count=1 -timeout 60m -v $(BLACKBOX)/packages $(ARGS)

##@ Size

.PHONY: bigdata
bigdata: ## a data set larger than the caches (10 GB of disk)
	$(GO) test -tags blackbox -count=1 -timeout 60m -v $(BLACKBOX)/bigdata

# A node grows to KEYS (20000000): cost, memory, disk, write amplification; restarts after kill -9 with full logs.
.PHONY: growth
growth: ## a node grows to KEYS (20000000)
	$(GO) test -tags blackbox -count=1 -timeout 60m -run TestGrowth -v $(BLACKBOX)/scale

# A cluster of NODES (40) processes: the time to form, to notice a death and to add a node; what an idle node uses (SLOTS, IDLE).
.PHONY: ring
ring: ## a cluster of NODES (40) processes
	$(GO) test -tags blackbox -count=1 -timeout 30m -run TestRing -v $(BLACKBOX)/scale

# A hash, a set, a sorted set and a list of ELEMENTS (1000000): what writes, reads and DEL take.
.PHONY: collections
collections: ## collections of ELEMENTS (1000000)
	$(GO) test -tags blackbox -count=1 -timeout 30m -run TestLongCollections -v $(BLACKBOX)/collections

# A stream of ENTRIES (10000000) beside one of 1000: CPU of each command; the disk space of a capped stream.
.PHONY: streams
streams: ## a stream of ENTRIES (10000000); a capped stream
	$(GO) test -tags blackbox -count=1 -timeout 90m -v $(BLACKBOX)/streams $(ARGS)

# Keys with a TTL and a queue for CHURN (600) seconds on three nodes: disks and memory level off; CHURN_CHART=file.svg draws it.
.PHONY: churn
churn: ## disk and memory stay flat while keys expire
	CHURN_CHART=$(abspath $(CHURN_CHART)) $(GO) test -tags blackbox -count=1 -timeout 60m -run TestLevelsOff -v $(BLACKBOX)/churn

##@ Benchmarks

# Put Redis and Rondo under the same load in turn and print both (ARGS="--only set/16").
.PHONY: bench
bench: build ## a node beside Redis
	@.ci/tools test
	$(RONDO) bench compare $(ARGS)

COMMIT = --commit "$$(git describe --always --dirty 2>/dev/null || true)"
# bench-cluster and bench-disk replace their tables in this page. With PAGE= they only print.
PAGE ?= docs/benchmarks.md

# Three nodes under load over all slots: CPU of all of them for an operation; writes its table in docs/benchmarks.md (ARGS="--profile
# bin/profiles", or "--workloads job"). Without ARGS it also measures all application workloads, on three and on five nodes.
.PHONY: bench-cluster
bench-cluster: build ## commands and applications on a cluster; updates docs/benchmarks.md
	@.ci/tools test
	$(RONDO) bench cluster --page "$(PAGE)" $(COMMIT) $(ARGS)
ifeq ($(ARGS),)
	$(RONDO) bench cluster --page "$(PAGE)" $(COMMIT) --workloads all
	$(RONDO) bench cluster --page "$(PAGE)" $(COMMIT) --workloads all --nodes 5
endif

# A node beside Kvrocks with data larger than memory; writes its tables in docs/benchmarks.md (ARGS="--run base,matrix,cold,latency --memory
# 128mb").
.PHONY: bench-disk
bench-disk: build ## a node beside Kvrocks; updates docs/benchmarks.md
	@.ci/tools kvrocks
	PATH="$$PATH:$(abspath $(BIN))/kvrocks/bin" $(RONDO) bench disk --page "$(PAGE)" $(COMMIT) $(ARGS)

REPORT ?= 12m

# Write docs/benchmarks.md: YCSB and commands beside Redis, a node's death, pictures; 18 minutes (REPORT=30s: a short form).
.PHONY: bench-report
bench-report: build ## YCSB and commands; writes docs/benchmarks.md
	@.ci/tools test
	$(RONDO) bench report --time $(REPORT) $(COMMIT) $(ARGS)

# One BullMQ queue on three nodes, without a hash tag and with one: jobs a second, CPU for a job (BULLMQ_JOBS, ROUNDS).
.PHONY: bench-bullmq
bench-bullmq: ## a BullMQ queue with and without a hash tag
	@.ci/tools clients
	$(GO) test -tags blackbox -count=1 -timeout 60m -run TestBullMQRate -v $(BLACKBOX)/workers

# CPU for SETBIT in 16 MB and in 1 KB, without and with a pipeline (REQUESTS, ROUNDS).
.PHONY: bench-setbit
bench-setbit: ## SETBIT in a large and a small string
	$(GO) test -tags blackbox -count=1 -run TestSetBitByLength -v $(BLACKBOX)/collections

# CPU for setting a member in 1 MB and in 1 KB, and for JSON.SET, JSON.GET and BF.ADD beside Kvrocks (ROUNDS).
.PHONY: bench-documents
bench-documents: ## JSON by document size; JSON and BF.ADD beside Kvrocks
	@.ci/tools kvrocks
	$(WITH_KVROCKS) $(GO) test -tags blackbox -count=1 -timeout 30m -run TestCost -v $(BLACKBOX)/documents $(ARGS)

# SET and GET with GOMAXPROCS 1 and 2 in ROUNDS (8) on KEYS (1000000); the worst waits of the mutex and block profiles.
.PHONY: contention
contention: ## the longest waits for locks
	$(GO) test -tags blackbox -count=1 -timeout 30m -run TestContention -v $(BLACKBOX)/scale

# CPU for each row of scrub, repair and a move, with KEYS (200000) values of VALUE (1000) bytes.
.PHONY: rates
rates: ## CPU for each row of scrub, repair and a move
	$(GO) test -tags blackbox -count=1 -timeout 30m -run TestRates -v $(BLACKBOX)/scale

# Background work with KEYS (50000) and ten times as many keys. Then one partition of DATA_MB (8900), which needs five times that disk space.
.PHONY: large-nodes
large-nodes: ## repair, restart and moves with much data
	$(GO) test -tags blackbox -count=1 -timeout 120m -run 'TestWorkFollowsChanges|TestLargePartition|TestLoadResumes|TestJoinCost' -v $(BLACKBOX)/scale $(ARGS)
