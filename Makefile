# `make help` says what is here. Build tags live in this file and in
# .golangci.yaml; without them Podman's bindings ask for C headers, and
# gRPC brings in text/template, for which the linker keeps every unused method.
SHELL       := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

TAGS    := remote exclude_graphdriver_btrfs containers_image_openpgp grpcnotrace
GOTAGS  := -tags "$(TAGS)"
SUDO    := $(shell [ "$$(id -u)" = 0 ] || echo sudo)

# Program, vet, tests and linter are compiled alike, so that each library is compiled once. Only the race detector needs C,
# and with C comes the SQLite of Podman's libraries, which nothing here runs and which takes minutes to optimise.
export CGO_ENABLED := 0
export GOFLAGS     := $(strip $(filter-out -trimpath,$(shell go env GOFLAGS)) -trimpath)
# The detector sleeps for a second at each exit, and the scripts run hundreds of commands.
RACE := CGO_ENABLED=1 CGO_CFLAGS=-O0 GORACE=atexit_sleep_ms=0

# Two packages at a time: each of the heavier tests already uses all cores.
TEST_FLAGS := -race -p 2 -timeout 40m
# What only computes: no disk, no network, no other program.
PURE := . ./crdt ./crdt/seal ./crdt/snapshot ./crdt/state/... ./scheduler/... ./p2p/cert ./p2p/quorum ./p2p/swim ./node/core/... ./node/disk/mirror ./node/api/rbac
# These start no goroutine (tidy_test.go), nor does a history of the seeded world: the race detector would only make them slow.
CONCURRENT  := $$(go list $(GOTAGS) ./... | grep -v /testnet/live | grep -vxF "$$(go list $(PURE) ./testnet)")
# This one compresses for a few seconds on one goroutine, and for over a minute under the detector.
NO_RACE     := 'TestOldHistoryIsBoundedInBytes|^TestMounted'
WORLD_FLAGS := -count=1 -timeout 12h
LIVE       := ./testnet/live/...
# The live tests make mounts, network namespaces and containers, so they run as
# root; what runs as root is only the test binary, not the compiler.
# Their tests that mount replicated volumes need the real root.
MOUNTING   := ./node/disk/agent ./node/internal/volume/replicated
LIVE_FLAGS := -count=1 -p 1 -timeout 60m $(if $(SUDO),-exec "$(SUDO) --preserve-env env PATH=$(PATH)")

# What `make bench` measures: BENCH_FLAGS="-rows visible,idle" for other rows.
BENCH_FLAGS :=

# What holon is only compared with or driven by has modules of its own.
MODULES := $(patsubst %/go.mod,%,$(wildcard testnet/*/go.mod))

GOLANGCI := github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.12.2

# gcc and libc6-dev are for the race detector; the rest is what Podman needs on
# Debian 12 to run containers with a network, and busybox-static is the image.
# restic, sftp-server and sqlite3 prove the backups; uidmap and e2fsprogs, volumes without root and after a power cut.
DEBIAN := podman runc conmon catatonit netavark aardvark-dns iptables iproute2 \
          nftables busybox-static ca-certificates gcc libc6-dev curl restic openssh-sftp-server sqlite3 uidmap e2fsprogs git openssh-client

# Commands of theirs, to look for where there is no dpkg.
COMMANDS := podman busybox ip iptables nft gcc curl restic sqlite3 git ssh

.PHONY: help
help: ## list the targets
	@grep -hE '^[a-z-]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 14

# $(call link-holon,FILE,VERSION,FLAGS): every copy of the program is built by this line.
link-holon = go build $(GOTAGS) $(3) -ldflags "-s -w -X main.version=$(2)" -o $(1) ./cmd/holon

# $(call build-holon,FILE,VERSION) first builds the process runtime's shim, and embeds it in place of an empty file. The overlay
# leaves the tree as it is, so builds for several architectures can run at once.
define build-holon
tmp=$$(mktemp -d) && trap 'rm -r "$$tmp"' EXIT && \
go build -buildvcs=false -ldflags "-s -w" -o "$$tmp/shim" ./runtime/process/shim/cmd && \
printf '{"Replace": {"runtime/process/holon-shim.bin": "%s"}}' "$$tmp/shim" >"$$tmp/overlay" && \
$(call link-holon,$(1),$(2),-overlay "$$tmp/overlay")
endef

.PHONY: build
build: ## write bin/holon: static, stripped, no C
	@mkdir -p bin
	$(call build-holon,bin/holon,$(VERSION))

# The same program under another version, to be updated to.
.PHONY: bin/holon-next
bin/holon-next:
	$(call build-holon,$@,next)

.PHONY: web
web: ## write bin/web: the server of examples/web.yaml
	@go build -ldflags "-s -w" -o bin/web ./examples/web

# The live tests run nodes of these releases, which are built from the history. A shallow clone or a source archive lacks it.
LIVE_RELEASES := 2738428 921c3eb
IN_HISTORY    := $(foreach c,$(LIVE_RELEASES),$(shell git cat-file -e '$(c)^{commit}' 2>/dev/null && echo $(c)))
.PHONY: released
released: $(addprefix bin/released/,$(IN_HISTORY))
	@for c in $(LIVE_RELEASES); do \
	  [ -e bin/released/$$c ] || echo "released: commit $$c is not here, so the tests with nodes of that release are skipped; a full clone has it"; \
	done

# Clients to prove holon with, unchanged; built once.
bin/kubectl bin/helm: testnet/kube/go.mod
	@mkdir -p bin
	cd testnet/kube && go build -ldflags "-s -w -X k8s.io/component-base/version.gitVersion=v1.35.0" -o ../../$@ $(if $(filter %helm,$@),helm.sh/helm/v3/cmd/helm,./kubectl)

# $(call taken-apart,PACKAGE,PROGRAM,WITHOUT): a program of Debian, whose package is taken apart
# and not installed; WITHOUT says what that means where there is no Debian.
define taken-apart
	@mkdir -p bin
	@command -v apt-get >/dev/null || { echo "$@: this is not Debian, $(3)"; exit 0; }; \
	dir=$$(mktemp -d) && cd $$dir && chmod 755 . && \
	{ apt-get download -qq $(1) 2>/dev/null || { $(SUDO) apt-get update -qq && apt-get download -qq $(1); }; } && \
	dpkg-deb -x $(1)_*.deb . && cp $(2) $(CURDIR)/$@ && rm -r $$dir
endef

# The kubectl of Debian 12 is 1.20: the basics have to work with it, too. It would not go beside another kubectl.
bin/kubectl-debian:
	$(call taken-apart,kubernetes-client,usr/bin/kubectl,the test of its kubectl is left out)

# Installed, it would begin to serve at port 80.
bin/nginx:
	$(call taken-apart,nginx,usr/sbin/nginx,so nginx has to be in PATH)

# Clients in TypeScript: linted, and compiled with their types.
NODE_CLIENTS := testnet/clients/node
$(NODE_CLIENTS)/dist: $(wildcard $(addprefix $(NODE_CLIENTS)/,*.ts *.json eslint.config.js))
	cd $(NODE_CLIENTS) && npm ci --ignore-scripts --no-audit --no-fund --loglevel=error && npm run --silent lint && npm run --silent build
	@touch $@

.PHONY: clients
clients: bin/kubectl bin/helm bin/kubectl-debian $(NODE_CLIENTS)/dist ## make kubectl, Debian's old one, helm and clients in TypeScript, for the tests

# The console's page. What `make console` writes is committed, so that `make build` needs no npm.
CONSOLE       := node/web
CONSOLE_TESTS := testnet/console
%/node_modules: %/package-lock.json
	cd $* && npm ci --ignore-scripts --no-audit --no-fund --loglevel=error
	@touch $@

$(CONSOLE_TESTS)/dist: $(CONSOLE_TESTS)/node_modules $(wildcard $(CONSOLE_TESTS)/*.ts)
	cd $(CONSOLE_TESTS) && npm run --silent build
	@touch $@

.PHONY: console lint-console test-console
console: $(CONSOLE)/node_modules ## format node/web/src and build the console's page from it; needs npm
	cd $(CONSOLE) && npm run --silent format && npm run --silent build

lint-console: $(CONSOLE)/node_modules $(CONSOLE_TESTS)/node_modules
	cd $(CONSOLE) && npm run --silent lint
	cd $(CONSOLE_TESTS) && npm run --silent lint

CONSOLE_DEBIAN := chromium fonts-dejavu-core
test-console: DEBIAN := $(CONSOLE_DEBIAN)
test-console: COMMANDS := chromium npm
test-console: deps build $(CONSOLE)/node_modules $(CONSOLE_TESTS)/dist ## the console: unit tests, and Chromium on a testnet
	cd $(CONSOLE) && npm run --silent test
	cd $(CONSOLE_TESTS) && npm run --silent test

.PHONY: deps
deps: ## install the Debian packages that the tests and the demo need
	@if ! command -v dpkg-query >/dev/null; then \
	  for c in $(COMMANDS); do \
	    command -v $$c >/dev/null || { \
	      echo "deps: this is not Debian and $$c is missing; install what corresponds to: $(DEBIAN)"; exit 1; }; \
	  done; \
	  exit 0; \
	fi; \
	missing=; \
	for p in $(DEBIAN); do \
	  [ "$$(dpkg-query -W -f='$${db:Status-Status}' $$p 2>/dev/null || true)" = installed ] || missing="$$missing $$p"; \
	done; \
	[ -n "$$missing" ] || exit 0; \
	byhand="apt-get update && apt-get install -y --no-install-recommends$$missing"; \
	if [ -n "$(SUDO)" ] && ! command -v sudo >/dev/null; then \
	  echo "deps: missing:$$missing"; echo "deps: this needs root and there is no sudo; as root run: $$byhand"; exit 1; \
	fi; \
	echo "deps: installing$$missing"; \
	$(SUDO) apt-get update -qq && \
	  $(SUDO) env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends $$missing >/dev/null || \
	  { echo "deps: apt-get failed; by hand, as root: $$byhand"; exit 1; }

.PHONY: needs
needs:
	@if [ -n "$(SUDO)" ]; then \
	  echo "needs: the live tests make mounts, network namespaces and containers: they run through sudo."; \
	  command -v sudo >/dev/null || { echo "needs: there is no sudo here; run make as root"; exit 1; }; \
	fi

include testnet/live/real/real.mk
include testnet/live/conformance/conformance.mk

# How many of the suites below run at once. Each waits for much of its time. JOBS=1 runs them in turn.
JOBS := 4
SIDE_BY_SIDE = --no-print-directory --jobs=$(JOBS) --keep-going --output-sync=line --assume-old=build

# The console's tests come before the suites that make network interfaces: Chromium aborts its requests when the host's network changes.
# The longest suites are named first. All packages are installed beforehand, since only one apt can run at a time.
.PHONY: test
test: DEBIAN += python3-kubernetes $(CONSOLE_DEBIAN) $(REAL_DEBIAN) $(if $(shell command -v npm),,npm)
test: COMMANDS += chromium npm
test: needs deps build web ## every kind of test: vet, unit, properties, simulation, scripts, live testnet, kubectl, console
	@$(MAKE) $(SIDE_BY_SIDE) bin/_real bin/_avahi bin/holon-next test-console clients released test-pure
	@$(MAKE) $(SIDE_BY_SIDE) test-world test-live test-race test-hosts test-kube test-real test-modules

# The parts of `make test`, which builds what they need. They leave vet to test-pure and test-modules.
.PHONY: test-pure test-world test-race test-live test-hosts test-real test-kube test-modules
test-pure:
	go vet $(GOTAGS) ./...
	go test $(GOTAGS) -vet=off $(PURE)
	go test $(GOTAGS) -vet=off -run $(NO_RACE) ./node/api/cache

# The seeded world only computes, so it gets the time that the others leave.
test-world:
	nice -n 19 go test -vet=off $(WORLD_FLAGS) ./testnet

test-race:
	$(RACE) go test $(GOTAGS) -vet=off $(TEST_FLAGS) -skip $(NO_RACE) $(CONCURRENT)

# These take as long as the rest of their package, and have hosts of their own.
ON_HOSTS := '^(TestHosts|TestHostsBehindRouters|TestBadDaysOfAHost)$$'
test-live:
	go test $(GOTAGS) -vet=off $(LIVE_FLAGS) -skip $(ON_HOSTS) ./testnet/live
	$(if $(SUDO),go test $(GOTAGS) -vet=off $(LIVE_FLAGS) -run '^TestPublic' ./node/network/agent) # BPF needs the real root
	go test $(GOTAGS) -vet=off $(LIVE_FLAGS) -run '^TestMounted' $(MOUNTING)

test-hosts:
	go test $(GOTAGS) -vet=off $(LIVE_FLAGS) -run $(ON_HOSTS) ./testnet/live

test-real:
	go test $(GOTAGS) -vet=off $(LIVE_FLAGS) $$(go list $(GOTAGS) $(LIVE) | grep /live/)

test-kube:
	cd testnet/kube && go test -vet=off -count=1 -timeout 40m ./...

test-modules:
	for m in $(MODULES); do (cd $$m && go vet ./...); done
	cd testnet/clients && go test -vet=off -count=1 -timeout 60m -v ./...
	cd testnet/bench && go test -vet=off ./...
	cd testnet/upstream && go test -vet=off ./...
	cd testnet/differential && go test -vet=off -count=1 ./...

# Below testnet/ the race detector has nothing to find: the nodes are simulated, or programs of their own.
COUNT := 10
RUN   := .
stress-race = $(if $(filter testnet%,$(PKG:./%=%)),,-race)
stress-sudo = $(if $(and $(SUDO),$(filter testnet/live%,$(PKG:./%=%))),$(SUDO) --preserve-env env PATH=$(PATH))
.PHONY: stress
stress: ## repeat the tests in the directory PKG=./node beside busy cores, until one fails; COUNT=10 RUN=TestName
	@[ -n "$(PKG)" ] || { echo "stress: name a package's directory, as in: make stress PKG=./node"; exit 1; }
	cd $(PKG) && $(if $(stress-race),$(RACE)) go test $(GOTAGS) $(stress-race) -vet=off -failfast -count=$(COUNT) -timeout 3h \
	  -run '$(value RUN)' -exec "$(stress-sudo) $(CURDIR)/testnet/stress.sh" .

.PHONY: quick
quick: ## a minute's check while you work: format, vet, the pure packages, a few histories; needs no root
	@unformatted=$$(find . \( -path ./bin -o -name node_modules \) -prune -o -name '*.go' -exec gofmt -l {} +); \
	  [ -z "$$unformatted" ] || { echo "gofmt -w these:"; echo "$$unformatted"; exit 1; }
	go vet $(GOTAGS) $(PURE) ./testnet
	go test $(GOTAGS) $(PURE)
	go test ./testnet -run '^TestHistories$$' -histories=20

.PHONY: test-long
test-long: needs deps build web clients released bin/_real bin/_avahi bin/holon-next ## the same with far more seeds, histories and crashes (HOLON_TEST_LONG=1)
	HOLON_TEST_LONG=1 $(RACE) go test $(GOTAGS) -race -p 2 -count=1 -timeout 3h $$(go list $(GOTAGS) ./... | grep -v -e /testnet/live -e /internal/restic)
	HOLON_TEST_LONG=1 go test ./testnet $(WORLD_FLAGS) -histories=10000
	HOLON_TEST_LONG=1 go test $(GOTAGS) $(LIVE_FLAGS) -timeout 3h $(LIVE)
	HOLON_TEST_LONG=1 go test $(GOTAGS) $(LIVE_FLAGS) -run '^TestMounted' $(MOUNTING)
	HOLON_TEST_LONG=1 $(MAKE) --no-print-directory test-kube test-modules
	@$(MAKE) --no-print-directory test-differential test-volumes test-cuts test-fencing test-soak test-podman5 test-install test-arm

NODES := 100
SOAK  := 60m
.PHONY: test-scale test-soak
test-scale: needs deps build web released ## NODES=100 real nodes, split and healed, and an update of twenty; needs the whole machine
	HOLON_TEST_LONG=1 HOLON_TEST_NODES=$(NODES) go test $(GOTAGS) $(LIVE_FLAGS) -v -run 'TestManyNodes|TestALargeCluster' ./testnet/live

test-soak: needs deps build web ## SOAK=60m of faults, rollouts and clients on five nodes
	HOLON_TEST_SOAK=$(SOAK) go test $(GOTAGS) $(LIVE_FLAGS) -timeout 0 -v -run TestSoak ./testnet/live

include packaging/packaging.mk
include testnet/podman5.mk
include testnet/volumes.mk

# The linter finds a cached result by the contents of the files, but stores their absolute paths in it. Given another
# checkout's result, it looks for the nolint comments over there. So each checkout has its own cache, and a new one if it moves.
.PHONY: lint
lint: export GOLANGCI_LINT_CACHE := $(CURDIR)/bin/lint-cache/$(firstword $(shell pwd -P | cksum))
lint: lint-console ## golangci-lint on every module, tests included; types and eslint of the console
	for m in . $(MODULES); do (cd $$m && go run $(GOLANGCI) run ./...); done

.PHONY: demo
demo: deps build web ## five nodes, a power cut, a partition, a heal; UI=1 waits for you to watch it in the console
	$(SUDO) env UI=$(UI) ./testnet/demo.sh

# Debian has no kube-apiserver.
bin/_kubernetes:
	micromamba create --yes --quiet --prefix $(abspath $@) --override-channels --channel conda-forge kubernetes-server=1.34 etcd

.PHONY: test-differential
test-differential: build bin/_kubernetes ## the same requests to holon and to kube-apiserver; RECORD=1 records its answers; needs micromamba
	cd testnet/differential && go test -count=1 . -kubernetes $(abspath bin/_kubernetes/bin) $(if $(RECORD),-record)

RUN_BENCH = cd testnet/bench && go test . && go run . -bin ../../bin -manifest ../../examples/web.yaml -out ../../docs/benchmarks.md

.PHONY: bench bench-long
bench: DEBIAN += etcd-server dnsmasq-base
bench: COMMANDS += etcd dnsmasq nginx
bench: deps build web bin/nginx bin/_kubernetes ## the headline rows of docs/benchmarks.md, beside Kubernetes; needs micromamba and a quiet machine
	$(RUN_BENCH) -rows headline $(BENCH_FLAGS)

bench-long: DEBIAN += etcd-server keepalived rsync python3 chromium $(if $(shell command -v npm),,npm)
bench-long: COMMANDS += etcd keepalived rsync python3 chromium npm
bench-long: deps build web bin/_real bin/backup-measure $(CONSOLE_TESTS)/dist ## its other rows, at the same commit; takes hours
	$(RUN_BENCH) -rows long $(BENCH_FLAGS)

.PHONY: clean
clean: ## remove what the other targets made
	$(if $(wildcard bin/_*),$(SUDO) rm -rf --one-file-system bin/_*)
	rm -rf bin dist $(NODE_CLIENTS)/dist $(NODE_CLIENTS)/node_modules
	rm -rf $(CONSOLE)/node_modules $(CONSOLE_TESTS)/dist $(CONSOLE_TESTS)/node_modules
