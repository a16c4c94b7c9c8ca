# The suites of `make system NAME=...`. Each suite is also a target.
# ARGS goes to go test. `go doc ./test/<package>` lists the variables of a package.

system  = .ci/system $1 $(if $2,-run '$2') $(ARGS)
measure = ASSERTIONS=off $(system)
# $(call for,NAME,default) gives the variable NAME a default.
for     = $1=$(or $($1),$2)

##@ Suites that run with assertions

acl: tools-test tools-servers ## compare users and permissions with Redis
	$(call system,acl)
audit: ## remove a row from one replica, which an audit must repair
	$(call system,crash,TestAudit)
backups: tools-seaweedfs ## back up under load, kills and damage; installs SeaweedFS
	.ci/gotest -tags blackbox ./backup/repository && $(call system,backups)
certs: ## run the manual's recipes for a cluster and its certificates
	$(call system,manual,TestCluster|TestLifeOf)
chaos: tools-test ## faults of machines and networks, in their short forms
	$(call system,chaos) -short
chaos-long: tools-test ## faults of machines and networks (CHAOS=30m)
	$(call for,CHAOS,30m) $(call system,chaos)
clients: tools-clients tools-java ## run client libraries against both ports
	$(call system,clients) -skip TestFailover
console: tools-clients ## use the web console in Chromium; screenshots go to bin/console
	mkdir -p bin/console && SCREENSHOTS=$(CURDIR)/bin/console $(call system,console)
crash: ## kill a node under load, and damage its files
	$(call system,crash)
datacenters: tools-test ## damage the link between two continents; add a datacenter under load, then lose the first datacenter
	$(call system,chaos,TestFarLink|TestSecondDatacenter)
differential: tools-test tools-servers tools-redis72 tools-redis74 ## compare replies with Redis 7.0, 7.2, 7.4 and 8, and with Valkey
	$(call system,differential)
django: tools-redis-py ## run Django's cache while nodes are killed
	$(call system,django)
documents: tools-clients tools-kvrocks ## JSON and Bloom filters; installs Kvrocks (root)
	.ci/system documents,clients,chaos -run 'TestAgreesWithKvrocks|TestDocuments' $(ARGS)
embedding: ## start and stop embedded nodes, and look for leaks
	STARTS=100 .ci/gotest -tags blackbox ./embedded/... && .ci/system embedding,cli -run 'OutsideModule|UnixSocket'
exports: tools-test tools-servers ## export RDB files, and load them into Redis and Valkey
	$(call system,export)
feed: tools-servers ## compare the change feed with Redis's notifications, and keep a mirror through faults
	$(call system,feed) -skip TestCost
full-disks: ## fill the disks of all nodes (root)
	$(call system,fulldisk)
hints: tools-test ## deliver the writes that a replica has missed
	$(call system,chaos,TestHints)
hostile: ## serve good clients beside clients that misbehave
	$(call system,hostile)
linear: tools-test ## check linearizability under faults (LINEAR=15m)
	$(call for,LINEAR,15m) $(call system,chaos,TestLinear|TestOneIsNotLinear|TestFailoverGap)
migrate: tools-test tools-servers tools-kvrocks ## move to Rondo and back; installs Kvrocks (10 minutes a source)
	$(call system,migrate)
monitoring: tools-prometheus ## check the alerts and dashboards against real nodes
	$(call system,monitoring)
moves: tools-test ## change the cluster under load
	$(call system,moves)
once: tools-test ## check that no command takes effect twice under faults
	$(call system,chaos,TestOnce)
queue: ## kill the primary of a busy list
	$(call system,queue,TestQueue)
recipes: tools-clients ## run the README, and the recipes for growth and HAProxy
	$(call system,manual,TestGrow|TestHAProxy|TestReadme)
sentinel: tools-workers tools-bullmq ## run Sentinel clients through faults (SENTINEL_TRIALS=5, root)
	$(call for,SENTINEL_TRIALS,5) $(call system,chaos,TestSentinel) -parallel 2
siblings: ## check keys that keep siblings, also after a network split
	.ci/system chaos -run TestCarts && $(call system,siblings)
split: tools-test ## check merges after a network split
	$(call system,chaos,TestSplit)
tiers: tools-seaweedfs ## tiered storage under kills and outages; installs SeaweedFS
	.ci/gotest -tags blackbox ./node/location && $(call system,tiers)
tracking: tools-test ## check client-side caches under faults (TIME=10m)
	TRACKING=$(or $(TIME),10m) $(call system,chaos,TestTracking)
transactions: tools-test ## check transactions under faults (TRANSACTIONS=15m)
	$(call for,TRANSACTIONS,15m) $(call system,chaos,TestTransactions|TestMultiBySlotIsNotAtomic|TestLockedAfterKill)
upgrade: ## run with the data and the nodes of earlier releases
	$(call system,upgrade)
workers: tools-workers tools-java ## kill the primaries of busy job queues
	$(call system,workers,TestApplications|TestBullMQBacklog)

##@ Suites that measure or deploy the shipped build

bigdata: ## fill a node with more data than its caches hold
	$(call measure,bigdata)
churn: ## check that disk and memory stay flat while keys expire (CHURN_CHART)
	CHURN_CHART=$(abspath $(CHURN_CHART)) $(call measure,churn)
collections: ## measure commands on a million elements
	$(call measure,collections,TestLongCollections)
contention: ## compare a node on one and on two processors
	$(call measure,scale,TestContention)
endurance: tools-workers tools-bullmq ## a long load that looks for growing memory and disk use; it needs an idle machine (ENDURANCE=1h)
	$(call for,ENDURANCE,1h) $(call measure,chaos,TestEndurance)
failover: tools-java tools-php tools-redis-py tools-servers ## run cluster clients through failures on Rondo and on Redis Cluster
	$(call measure,clients,TestFailover)
growth: ## measure a node while its number of keys grows
	$(call measure,scale,TestGrowth)
kubernetes: tools-kubernetes ## scale, restart and upgrade under load on a real Kubernetes (root, cgroup v1)
	REQUIRE_TOOLS=1 ASSERTIONS=off .ci/system kubernetes -parallel 4 $(ARGS)
large-cluster: ## 100 whole nodes (NODES) in virtual time: faults, changes, and costs beside 30 nodes (5 GB)
	NODES=$(or $(NODES),100) GOGC=100 VERBOSE=1 .ci/gotest -count=1 -timeout 0 ./test/whole -run TestLarge $(ARGS)
large-nodes: ## measure background work and joins on large nodes
	$(call measure,scale,TestWorkFollowsChanges|TestLargePartition|TestLoadResumes|TestJoinCost)
messages: ## compare each command's messages on 3 and on 24 nodes
	$(call measure,scale,TestMessages)
overload: tools-test ## flood three nodes
	$(call measure,overload)
rates: ## measure the CPU time of background work for each row
	$(call measure,scale,TestRates)
redis-benchmark: tools-test ## run the default tests of redis-benchmark beside Redis
	$(call measure,collections,TestDefaultList|TestCPU)
ring: ## measure an idle cluster of many nodes, a kill, a pause and a join
	$(call measure,scale,TestRing)
scale-out: ## compare one cluster of 12 nodes with four clusters of three
	$(call measure,scale,TestScaleOut)
sick: ## make one of three nodes sick under load (root)
	$(call measure,sick)
streams: ## measure a long stream, and the disk space of a capped stream
	$(call measure,streams)
test-packages: tools-test-packages tools-helm ## install and use the files in deploy/ (root)
	$(call measure,packages)
