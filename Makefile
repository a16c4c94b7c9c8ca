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

# Only the command line sets NAME, because some systems have the host's name in that variable.
name := $(if $(filter command line,$(origin NAME)),$(NAME))
# $(call list,file) is a command that prints the file's targets with their descriptions.
list = awk -F ':.*\#\# ' '/^\#\#@/ { print substr($$0, 5) } /^[a-z0-9-]+:.*\#\# / { sub(/^bench-/, ""); printf "  %-18s %s\n", $$1, $$2 }' $1
# $(call target,file,name) is the file's target for the name, or empty.
target = $(if $(word 2,$2),,$(filter $2 bench-$2,$(shell sed -En 's/^([a-z0-9-]+):.*/\1/p' $1)))
# $(call choices,file) is a command that lists the file's names, and fails if NAME is wrong.
choices = $(call list,$1) $(if $(filter-out list,$(name)),; echo "make $@: unknown name \"$$NAME\"; choose one name from this list" >&2; exit 2)

include .ci/make/*.mk

help:
	@$(call list,Makefile)
	@echo '"make more" lists the simulator, the race detector, fuzzing, coverage and generated files.'

more:
	@$(call list,.ci/make/more.mk)

##@ Build and run

build: ## build bin/rondo
	@echo "Building $(RONDO). The first build takes a few minutes, and later builds take seconds."
	@GO="$(GO)" ASSERTIONS=off .ci/build $(RONDO)
	@echo "Built $(RONDO)."

run: build ## start a node on 127.0.0.1:6379 (LISTEN, DATA, ARGS)
	@echo "Starting a node at $(LISTEN). Ctrl-C stops it. For another address or directory, use make run LISTEN=host:port DATA=dir"
	@exec $(RONDO) server --listen $(LISTEN) --dir $(DATA) $(ARGS)

package: ## build .deb, .rpm and .tar.gz into bin/dist (ARCHES, VERSION)
	@GO="$(GO)" deploy/package/build

clean: ## remove bin, except the log of make search
	if [ -d bin ]; then find bin -mindepth 1 -maxdepth 1 ! -name search -exec rm -rf {} +; fi

##@ Checks

test: ## the quick suite; it needs only Go (1 minute)
	@.ci/test

ci: ## all unit tests, linters and some system tests (11 minutes, root)
	@.ci/run

release-check: ## the check before a release; it resumes (STAGES; 2 hours, root)
	@.ci/release-check $(STAGES) $(CHECKS)

search: ## fresh seeds, fuzzing, mutants, long runs (TIME=30m, root)
	@.ci/search $(or $(TIME),30m)

##@ Single checks and benchmarks

lint: ## gofmt, go vet, golangci-lint and the house rules
	@.ci/lint

system: $(call target,.ci/make/system.mk,$(name)) ## run a system test: NAME=upgrade or NAME=TestGate (ARGS); NAME=list shows the suites
ifneq ($(filter Test%,$(name)),)
	.ci/system "$$NAME" $(ARGS)
else
	@$(if $^,,$(call choices,.ci/make/system.mk))
endif

bench: $(call target,.ci/make/bench.mk,$(or $(name),compare)) ## measure a node beside Redis, or run the benchmark NAME (ARGS); NAME=list shows the names
	@$(if $^,,$(call choices,.ci/make/bench.mk))
