# The benchmarks of `make bench NAME=...`. A benchmark's name is its target without "bench-".

# A rewritten page does not make the build dirty.
COMMIT = --commit "$$(git describe --always $$(git diff --quiet HEAD -- ':!docs' ':!*.md' 2>/dev/null || echo --dirty) 2>/dev/null || true)"
BENCH  = PATH="$$PATH:$(CURDIR)/bin/kvrocks/bin" $(RONDO)-bench
# The program is a module of its own. It runs outside CHECK, whose GOGC would change the servers that are written in Go.
PEERS_BUILD = $(CHECK) $(GO) -C bench/peers build -o "$(CURDIR)/bin/peers/peers" .

# It measures the rondo in the same directory.
$(RONDO)-bench: build
	@GO="$(GO)" ASSERTIONS=off BUILD_PACKAGE=./cmd/rondo-bench .ci/build $@

##@ Benchmarks (ARGS goes to rondo-bench)

bench-compare: $(RONDO)-bench tools-test ## a node beside Redis; the default
	$(RONDO)-bench compare $(ARGS)
bench-cache: $(RONDO)-bench tools-memcached ## a node as a cache, beside Redis and Memcached
	$(BENCH) cache $(ARGS)
bench-cluster: $(RONDO)-bench tools-test ## a cluster on this machine
	$(BENCH) cluster $(ARGS)
bench-disk: $(RONDO)-bench tools-kvrocks ## data larger than memory, beside Kvrocks
	$(BENCH) disk $(COMMIT) $(ARGS)
bench-peers: build tools-peers ## three nodes beside Redis, etcd, MongoDB and Cassandra (30 minutes; ARGS goes to bench/peers)
	$(PEERS_BUILD)
	bin/peers/peers $(COMMIT) $(ARGS)
bench-report: $(RONDO)-bench tools-test ## write a report to bin/report.md (REPORT=12m)
	$(BENCH) report --out bin/report.md --time $(or $(REPORT),12m) $(COMMIT) $(ARGS)
bench-steady: $(RONDO)-bench tools-kvrocks ## the p99 at fixed rates, with data larger than memory (root)
	$(BENCH) steady $(COMMIT) $(ARGS)
bench-users: $(RONDO)-bench tools-test ## a light user's latency beside another user's batch job, on three nodes
	$(BENCH) users $(COMMIT) $(ARGS)

##@ Benchmarks that are system tests (ARGS goes to go test)

bench-bullmq: tools-clients ## a BullMQ queue with and without a hash tag
	$(call measure,workers,TestBullMQRate)
bench-documents: tools-kvrocks ## JSON commands; installs Kvrocks (root)
	$(call measure,documents,TestCost)
bench-feed: ## CPU time, lag and disk space of the change feed on three nodes (FEED_TIME=10m)
	$(call measure,feed,TestCost)
bench-replay: ## bytes of the continuous backup, and the time of a restore (SETS=300000)
	$(call measure,manual,TestCostOfReplay)
bench-setbit: ## SETBIT in a large and in a small string
	$(call measure,collections,TestSetBitByLength)

##@ Benchmarks that rewrite docs/benchmarks.md (PAGE; ARGS goes to rondo-bench)

PAGE    ?= docs/benchmarks.md
TO_PAGE  = --page "$(PAGE)" $(COMMIT) $(ARGS)
section  = $(BENCH) report --section $1 --time $2 --out "$(PAGE)" $(COMMIT) $(ARGS)

page: page-cache page-commands page-cluster page-applications page-clients page-disk page-node-death page-steady page-cloud ## all blocks except page-peers (35 minutes on two cores; needs root)

page-commands: $(RONDO)-bench tools-test ## the block on single commands
	$(call section,commands,90s)
page-cluster: $(RONDO)-bench tools-test ## the block on a cluster at QUORUM
	$(BENCH) cluster --levels QUORUM --keys 150000 --duration 1s --redis-benchmark= $(TO_PAGE)
page-applications: $(RONDO)-bench tools-test ## the block on application workloads
	$(BENCH) cluster --workloads all --rounds 3 --duration 700ms --warm-up 100ms $(TO_PAGE)
page-peers: build tools-peers ## the blocks on other replicated stores (30 minutes; ARGS goes to bench/peers)
	$(PEERS_BUILD)
	bin/peers/peers $(TO_PAGE)
page-clients: $(RONDO)-bench tools-test ## the block on a cluster with more and more connections
	$(call section,clients,72s)
page-cache: $(RONDO)-bench tools-test ## the block on caches (root)
	$(BENCH) cache --cgroup --run large --systems redis,rondo --memories 128mb,256mb,512mb,1gb --requests 40000 --duration 8s $(TO_PAGE)
page-disk: $(RONDO)-bench tools-kvrocks ## the block on data larger than memory (root)
	$(BENCH) disk --cgroup --run cold --rounds 1 --memory 256mb --idle-limit 15s --keys 4000000 --gets 40000 --sets 80000 $(TO_PAGE)
page-node-death: $(RONDO)-bench ## the block on the death of a node
	$(call section,node-death,25s)
page-steady: $(RONDO)-bench tools-kvrocks ## the block on latency at a fixed rate (root)
	$(BENCH) steady --run node --scale 0.5 --memory 320mb --idle-limit 15s --duration 10s $(TO_PAGE)
page-cloud: $(RONDO)-bench tools-kvrocks ## the block on a cloud disk (root)
	$(BENCH) steady --run cloud --scale 0.5 --idle-limit 15s --duration 12s $(TO_PAGE)
