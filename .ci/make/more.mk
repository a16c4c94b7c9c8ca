# The targets that few changes need. `make more` lists them.

##@ Further checks

sim: ## simulate SEEDS (2000) clusters with faults, from SEED (1) on
	$(CHECK) $(GO) run ./tool/sim -seeds $(or $(SEEDS),2000) -seed $(or $(SEED),1) $(ARGS)

whole: ## run SEEDS (20) clusters of whole nodes with faults, from SEED (1) on
	SEED=$(or $(SEED),1) SEEDS=$(or $(SEEDS),20) .ci/whole -timeout 0 -run '^TestSeeds$$' $(ARGS)

mutants: ## break the code on purpose; the tests must notice (ARGS)
	$(CHECK) $(GO) run ./tool/mutants $(ARGS)

race: ## the unit tests under the race detector (PACKAGES)
	.ci/gotest -race -timeout 3h $(or $(PACKAGES),./...)

fuzz: ## each fuzz target for FUZZTIME (1m) (FUZZ, PACKAGES)
	@.ci/fuzz $(or $(FUZZTIME),1m) '$(FUZZ)' $(PACKAGES)

cover: ## the unit tests with their coverage
	@mkdir -p bin
	.ci/gotest -coverprofile=bin/cover.out -coverpkg=./... ./...
	@$(GO) tool cover -func=bin/cover.out | tail -n 1
	@echo "by line: go tool cover -html=bin/cover.out"

##@ Generated files

docs: ## write the tables of docs/configuration.md and docs/commands.md
	$(GO) run ./cmd/rondo config docs docs/configuration.md
	$(CHECK) $(GO) test -vet=off ./server/test/command -run TestCostPage -rewrite-costs

manifest: tools-helm ## write the Kubernetes manifest from the Helm chart
	$(CHECK) text=$$(deploy/helm/manifest) && printf '%s\n' "$$text" >deploy/kubernetes/rondo.yaml

budgets: ## write the budgets of the workloads anew, 15% above their counts
	$(CHECK) $(GO) test -vet=off ./bench/workload -run TestBudgets -rewrite

tools-%:
	@.ci/tools $*

# Earlier names.
golangci: lint
ci-full:  ; FULL=1 .ci/run
soak:     ; .ci/search $(or $(TIME),3h)
