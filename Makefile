# `make` lists the targets. `make run` and `make test` are all the set-up there is.
# In that list, "##@" starts a group, and "##" describes a target.

SHELL := /usr/bin/env bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help
# No target is a file, and the checks need the processors for themselves.
MAKEFLAGS += --no-print-directory --always-make
.NOTPARALLEL:

GO     ?= go
RONDO  := bin/rondo
DATA   ?= ./data
LISTEN ?= 127.0.0.1:6379
ARGS   ?=
# Gives a command the build flags of the checks.
CHECK  := source .ci/env.sh;

help:
	@awk -F ':.*## ' '/^##@/ { print substr($$0, 5) } /^[a-z-]+:.*## / { printf "  %-14s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)
	@echo "The end of the Makefile has a target for each long test and each benchmark."

tools-%:
	@.ci/tools $*

##@ Build and run

build: ## build bin/rondo
	$(GO) build -o $(RONDO) ./cmd/rondo

run: build ## start a node on 127.0.0.1:6379 (LISTEN, DATA, ARGS)
	@echo "Starting a node at $(LISTEN) (another address: make run LISTEN=host:port); Ctrl-C stops it. When it is ready it says what to try"
	@exec $(RONDO) server --listen $(LISTEN) --dir $(DATA) $(ARGS)

package: ## build .deb, .rpm and .tar.gz into bin/dist (ARCHES, VERSION)
	@GO="$(GO)" deploy/package/build

docs: ## write the tables of docs/configuration.md and docs/costs.md
	$(GO) run ./cmd/rondo config docs docs/configuration.md
	$(CHECK) $(GO) test -vet=off ./server -run TestCostPage -rewrite-costs

manifest: tools-helm ## write the Kubernetes manifest from the Helm chart
	$(CHECK) text=$$(deploy/helm/manifest) && printf '%s\n' "$$text" >deploy/kubernetes/rondo.yaml

clean: ## remove bin, except the log of make search
	if [ -d bin ]; then find bin -mindepth 1 -maxdepth 1 ! -name search -exec rm -rf {} +; fi

##@ Checks

test: ## the quick suite; it needs only Go (5 minutes)
	@.ci/test

ci: ## test, linters and some system tests (12 minutes, root)
	@.ci/run

release-check: ## the check before a release; it resumes (STAGES; 1 hour, root)
	@.ci/release-check $(STAGES) $(CHECKS)

search: ## fresh seeds, fuzzing, mutants, long runs (TIME=30m, root)
	@.ci/search $(or $(TIME),30m)

##@ Parts of the checks

lint: ## gofmt, go vet and golangci-lint
	@.ci/lint

# The check is a module of its own, so ./... does not include its tests. It needs the git history.
api: ## check that the public packages are compatible
	$(CHECK) $(GO) -C internal/tool/api test -vet=off .
	$(CHECK) $(GO) -C internal/tool/api run .

sim: ## simulate SEEDS (2000) clusters with faults, from SEED (1) on
	$(CHECK) $(GO) run ./internal/tool/sim -seeds $(or $(SEEDS),2000) -seed $(or $(SEED),1) $(ARGS)

mutants: ## break the code on purpose; the tests must notice (ARGS)
	$(CHECK) $(GO) run ./internal/tool/mutants $(ARGS)

race: ## the unit tests under the race detector (PACKAGES)
	.ci/gotest -race -timeout 3h $(or $(PACKAGES),./...)

fuzz: ## each fuzz target for FUZZTIME (1m) (FUZZ, PACKAGES)
	@.ci/fuzz $(or $(FUZZTIME),1m) '$(FUZZ)' $(PACKAGES)

cover: ## the unit tests with their coverage
	@mkdir -p bin
	.ci/gotest -coverprofile=bin/cover.out -coverpkg=./... ./...
	@$(GO) tool cover -func=bin/cover.out | tail -n 1
	@echo "by line: go tool cover -html=bin/cover.out"

budgets: ## write the budgets of the workloads anew, 15% above their counts
	$(CHECK) $(GO) test -vet=off ./bench/internal/workload -run TestBudgets -rewrite

bench: build tools-test ## measure a node beside Redis (ARGS)
	$(RONDO) bench compare $(ARGS)

# Benchmarks. ARGS goes to rondo bench.

# A rewritten page does not make the build dirty.
COMMIT = --commit "$$(git describe --always $$(git diff --quiet HEAD -- ':!docs' ':!*.md' 2>/dev/null || echo --dirty) 2>/dev/null || true)"
BENCH  = PATH="$$PATH:$(CURDIR)/bin/kvrocks/bin" $(RONDO) bench

bench-cache:   build tools-memcached ; $(BENCH) cache $(ARGS)
bench-cluster: build tools-test      ; $(BENCH) cluster $(ARGS)
bench-disk:    build tools-kvrocks   ; $(BENCH) disk $(COMMIT) $(ARGS)
bench-report:  build tools-test      ; $(BENCH) report --out bin/report.md --time $(or $(REPORT),12m) $(COMMIT) $(ARGS)
bench-steady:  build tools-kvrocks   ; $(BENCH) steady $(COMMIT) $(ARGS)

# Each of these targets rewrites one block of PAGE. Together they take about 20 minutes on two cores.

PAGE    ?= docs/benchmarks.md
TO_PAGE  = --page "$(PAGE)" $(COMMIT) $(ARGS)
section  = $(BENCH) report --section $1 --time $2 --out "$(PAGE)" $(COMMIT) $(ARGS)

page: page-commands page-cluster page-applications page-clients page-cache page-disk page-node-death

page-commands:     build tools-test    ; $(call section,commands,90s)
page-cluster:      build tools-test    ; $(BENCH) cluster --levels QUORUM --keys 150000 --duration 1s --redis-benchmark= $(TO_PAGE)
page-applications: build tools-test    ; $(BENCH) cluster --workloads all --rounds 3 --duration 700ms --warm-up 100ms $(TO_PAGE)
page-clients:      build tools-test    ; $(call section,clients,72s)
page-cache:        build tools-test    ; $(BENCH) cache --run large --systems redis,rondo --memories 128mb,256mb,512mb,1gb --requests 40000 --duration 8s $(TO_PAGE)
page-disk:         build tools-kvrocks ; $(BENCH) disk --run cold --rounds 1 --memory 192mb --kvrocks-cache 96mb --keys 4000000 --gets 40000 --sets 80000 $(TO_PAGE)
page-node-death:   build               ; $(call section,node-death,25s)

# System tests in their full forms. ARGS goes to go test. `go doc ./internal/test/<name>` lists the variables of a package.

system  = .ci/system $1 $(if $2,-run '$2') $(ARGS)
measure = TAGS= $(system)
# $(call for,NAME,default) gives the variable NAME a default.
for     = $1=$(or $($1),$2)

acl:             tools-test tools-servers    ; $(call system,acl)
audit:                                       ; $(call system,crash,TestAudit)
backups:         tools-seaweedfs             ; .ci/gotest -tags blackbox ./internal/backup/repository && $(call system,backups)
certs:                                       ; $(call system,manual,TestCluster|TestLifeOf)
chaos:           tools-test                  ; $(call system,chaos) -short
chaos-long:      tools-test                  ; $(call for,CHAOS,30m) $(call system,chaos)
clients:         tools-clients               ; $(call system,clients) -skip TestFailover
console:         tools-clients               ; mkdir -p bin/console && SCREENSHOTS=$(CURDIR)/bin/console $(call system,console)
crash:                                       ; $(call system,crash)
datacenters:     tools-test                  ; $(call system,chaos,TestSecondDatacenter)
differential:    tools-test tools-servers tools-redis72 tools-redis74 ; $(call system,differential)
django:          tools-clients tools-django  ; $(call system,django)
documents:       tools-clients tools-kvrocks ; .ci/system documents,clients,chaos -run 'TestAgreesWithKvrocks|TestDocuments' $(ARGS)
embedding:                                   ; STARTS=100 .ci/gotest -tags blackbox ./embedded/... && .ci/system embedding,cli -run 'OutsideModule|UnixSocket'
exports:         tools-test tools-servers    ; $(call system,export)
full-disks:                                  ; $(call system,fulldisk)
hints:           tools-test                  ; $(call system,chaos,TestHints)
hostile:                                     ; $(call system,hostile)
linear:          tools-test                  ; $(call for,LINEAR,15m) $(call system,chaos,TestLinear|TestQuorumIsNotLinear|TestFailoverGap)
migrate:         tools-test tools-servers tools-kvrocks ; $(call system,migrate)
monitoring:      tools-prometheus            ; $(call system,monitoring)
moves:           tools-test                  ; $(call system,moves) && .ci/system chaos -run TestDatacenters
once:            tools-test                  ; $(call system,chaos,TestOnce)
queue:                                       ; $(call system,queue,TestQueue)
recipes:         tools-clients               ; $(call system,manual,TestGrow|TestHAProxy|TestReadme)
sentinel:        tools-workers tools-bullmq  ; $(call for,SENTINEL_TRIALS,5) $(call system,chaos,TestSentinel) -parallel 2
siblings:                                    ; .ci/system chaos -run TestCarts && $(call system,siblings)
split:           tools-test                  ; $(call system,chaos,TestSplit)
tiers:           tools-seaweedfs             ; .ci/gotest -tags blackbox ./internal/tier/location && $(call system,tiers)
tracking:        tools-test                  ; TRACKING=$(or $(TIME),10m) $(call system,chaos,TestTracking)
transactions:    tools-test                  ; $(call for,TRANSACTIONS,15m) $(call system,chaos,TestTransactions|TestMultiBySlotIsNotAtomic|TestLockedAfterKill)
upgrade:                                     ; $(call system,upgrade)
workers:         tools-workers               ; $(call system,workers,TestApplications|TestBullMQBacklog)

bench-bullmq:    tools-clients               ; $(call measure,workers,TestBullMQRate)
bench-documents: tools-kvrocks               ; $(call measure,documents,TestCost)
bench-setbit:                                ; $(call measure,collections,TestSetBitByLength)
bigdata:                                     ; $(call measure,bigdata)
churn:                                       ; CHURN_CHART=$(abspath $(CHURN_CHART)) $(call measure,churn)
collections:                                 ; $(call measure,collections,TestLongCollections)
contention:                                  ; $(call measure,scale,TestContention)
endurance:       tools-workers tools-bullmq  ; $(call for,ENDURANCE,1h) $(call measure,chaos,TestEndurance)
failover:        tools-php tools-redis-py tools-servers ; $(call measure,clients,TestFailover)
growth:                                      ; $(call measure,scale,TestGrowth)
kubernetes:      tools-kubernetes            ; REQUIRE_TOOLS=1 TAGS= .ci/system kubernetes -parallel 4 $(ARGS)
large-nodes:                                 ; $(call measure,scale,TestWorkFollowsChanges|TestLargePartition|TestLoadResumes|TestJoinCost)
messages:                                    ; $(call measure,scale,TestMessages)
overload:        tools-test                  ; $(call measure,overload)
rates:                                       ; $(call measure,scale,TestRates)
redis-benchmark: tools-test                  ; $(call measure,collections,TestDefaultList|TestCPU)
ring:                                        ; $(call measure,scale,TestRing)
scale-out:                                   ; $(call measure,scale,TestScaleOut)
serial-share:                                ; $(call measure,share)
sick:                                        ; $(call measure,sick)
streams:                                     ; $(call measure,streams)
test-packages:   tools-test-packages tools-helm ; $(call measure,packages)

# Earlier names.
golangci: lint
ci-full:  ; FULL=1 .ci/run
soak:     ; .ci/search $(or $(TIME),3h)
