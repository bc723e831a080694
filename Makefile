# `make help` says what is here. Build tags live in this file and in
# .golangci.yaml; without them Podman's bindings ask for C headers, and
# gRPC brings in text/template, for which the linker keeps every unused method.
SHELL       := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

TAGS    := remote exclude_graphdriver_btrfs containers_image_openpgp grpcnotrace
GOTAGS  := -tags "$(TAGS)"
SUDO    := $(shell [ "$$(id -u)" = 0 ] || echo sudo)
# Debian keeps nft, iptables and mkfs there, and leaves them out of an ordinary user's PATH.
export PATH := $(PATH):/usr/sbin:/sbin

# Program, vet, tests and linter are compiled alike, so that each library is compiled once. Only the race detector needs C,
# and with C comes the SQLite of Podman's libraries, which nothing here runs and which takes minutes to optimise.
export CGO_ENABLED := 0
export GOFLAGS     := $(strip $(filter-out -trimpath,$(shell go env GOFLAGS)) -trimpath)
# The detector sleeps for a second at each exit, and the scripts run hundreds of commands.
RACE := CGO_ENABLED=1 CGO_CFLAGS=-O0 GORACE=atexit_sleep_ms=0

# Two packages at a time: each of the heavier tests already uses all cores.
TEST_FLAGS  = -race -count=1 -p 2 -timeout 40m -exec "$(AS_SYSTEM)"
# What only computes: no disk, no network, no other program.
PURE := ./testnet/internal/tidy ./crdt ./crdt/seal ./crdt/snapshot ./crdt/state/... ./scheduler/... ./p2p/cert ./p2p/quorum ./p2p/swim ./node/core/... ./node/disk/mirror ./node/api/rbac
# These start no goroutine (testnet/internal/tidy), nor does a history of the seeded world: the race detector would only make them slow.
CONCURRENT  := $$(go list $(GOTAGS) ./... | grep -v /testnet/live | grep -vxF "$$(go list $(PURE) ./testnet)")
WORLD_FLAGS := -count=1 -timeout 12h
LIVE       := ./testnet/live/...
# The second tier runs its test programs through this: as root, and so that a missing need fails. The compiler does not run as root.
AS_SYSTEM   = $(if $(SUDO),$(SUDO) --preserve-env --set-home env 'PATH=$(PATH)' 'GOMODCACHE=$(shell go env GOMODCACHE)',env) HOLON_TEST_SYSTEM=1
LIVE_FLAGS  = -count=1 -p 1 -timeout 60m -exec "$(AS_SYSTEM)"

# $(call mentioning,PATTERN,PACKAGES): the directories of those packages whose tests match a pattern of grep.
mentioning = $$(go list $(GOTAGS) -f '{{.Dir}}' $(2) | while read -r dir; do ! grep -qs '$(1)' "$$dir"/*_test.go || echo "$$dir"; done)
# Packages with tests that the first tier may skip and that do not run under the race detector.
LEFT_OVER = $(call mentioning,testenv.Need\|testenv.System,$(PURE)) $(call mentioning,testenv.FullSpeed,$(CONCURRENT))

# What `make bench` measures: BENCH_FLAGS="-rows visible,idle" for other rows.
BENCH_FLAGS :=

# What holon is only compared with or driven by has modules of its own.
MODULES := $(patsubst %/go.mod,%,$(wildcard testnet/*/go.mod))

GOLANGCI := github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.12.2
GOVULNCHECK := golang.org/x/vuln/cmd/govulncheck@v1.10.0

# gcc and libc6-dev are for the race detector; the rest is what Podman needs on
# Debian 12 to run containers with a network, and busybox-static is the image.
# restic, sftp-server and sqlite3 prove the backups; uidmap, volumes without root.
# e2fsprogs, btrfs-progs and xfsprogs make the file systems on which volumes and power cuts are tested.
DEBIAN := podman runc conmon catatonit netavark aardvark-dns iptables iproute2 \
          nftables busybox-static ca-certificates gcc libc6-dev curl restic openssh-sftp-server sqlite3 uidmap e2fsprogs btrfs-progs xfsprogs git openssh-client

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

# It gives the console's tests a network and mounts of their own.
.PHONY: bin/isolate
bin/isolate:
	go build -o $@ ./testnet/testenv/isolate

# It gives one of them three machines and a phone on a LAN.
.PHONY: bin/lan
bin/lan:
	go build -o $@ ./testnet/console/lan

# The live tests run nodes of these releases, which are built from the history. A shallow clone or a source archive lacks it.
LIVE_RELEASES := 2738428 921c3eb de1bc2fc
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

# Side by side, both would compile the libraries that they share.
bin/helm: | bin/kubectl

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
	$(call taken-apart,kubernetes-client,usr/bin/kubectl,so the test of its kubectl will fail)

# Installed, it would begin to serve at port 80.
bin/nginx:
	$(call taken-apart,nginx,usr/sbin/nginx,so nginx has to be in PATH)

# Clients in TypeScript: linted, and compiled with their types.
NODE_CLIENTS := testnet/clients/node
$(NODE_CLIENTS)/dist: $(wildcard $(addprefix $(NODE_CLIENTS)/,*.ts *.json eslint.config.js))
	cd $(NODE_CLIENTS) && npm ci --ignore-scripts --no-audit --no-fund --loglevel=error && npm run --silent lint && npm run --silent build
	@touch $@

# The ACME server of the clients' suite, which has no network to fetch it over.
bin/pebble: testnet/clients/go.mod
	cd testnet/clients && go build -ldflags "-s -w" -o ../../$@ github.com/letsencrypt/pebble/v2/cmd/pebble

# Debian's BIND, unpacked with the libraries that only it needs. Installed, it would begin to serve at port 53.
BIND_DEBIAN := bind9 bind9-libs libfstrm0 libjemalloc2 libjson-c5 liblmdb0 libmaxminddb0 libprotobuf-c1 libuv1
bin/_bind:
	@command -v apt-get >/dev/null || { echo "$@: this is not Debian, so the test of DNS-01 will fail"; exit 0; }; \
	rm -rf $@.new && mkdir -p $@.new && cd $@.new && \
	{ apt-get download -qq $(BIND_DEBIAN) 2>/dev/null || { $(SUDO) apt-get update -qq && apt-get download -qq $(BIND_DEBIAN); }; } && \
	for deb in *.deb; do dpkg-deb -x $$deb . && rm $$deb || exit 1; done && mv $(CURDIR)/$@.new $(CURDIR)/$@

.PHONY: clients
clients: bin/kubectl bin/helm bin/kubectl-debian bin/pebble bin/_bind $(NODE_CLIENTS)/dist ## make kubectl, Debian's old one, helm, Pebble, BIND and clients in TypeScript, for the tests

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

CONSOLE_DEBIAN := chromium fonts-dejavu-core libnss3-tools
test-console: DEBIAN += $(CONSOLE_DEBIAN)
test-console: COMMANDS += chromium certutil npm
test-console: needs deps build bin/isolate bin/lan $(CONSOLE)/node_modules $(CONSOLE_TESTS)/dist ## the console: unit tests, and Chromium on a testnet
	cd $(CONSOLE) && npm run --silent test
	cd $(CONSOLE_TESTS) && $(AS_SYSTEM) $(abspath bin/isolate) npm run --silent test
	cd $(CONSOLE_TESTS) && $(AS_SYSTEM) $(abspath bin/isolate) npm run --silent test-phone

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
	  echo "needs: these tests make mounts, network namespaces and containers: they run through sudo."; \
	  command -v sudo >/dev/null || { echo "needs: there is no sudo here; run make as root"; exit 1; }; \
	fi

include testnet/live/real/real.mk
include testnet/live/conformance/conformance.mk

# Many tests wait, so one package more than there are cores runs at a time.
.PHONY: test
test: ## the first tier: vet, units, properties, formats, CLI scripts, a short simulation; needs only Go
	go test $(GOTAGS) -vet=all -p $$(($$(nproc) + 1)) -timeout 30m ./...

# Its Go has a build cache of its own, so the first run compiles everything.
bin/_bare:
	@$(MAKE) --no-print-directory deps DEBIAN="mmdebstrap iproute2" COMMANDS="mmdebstrap ip"
	mkdir -p bin && $(SUDO) rm -rf --one-file-system $@.new
	$(SUDO) mmdebstrap --quiet --variant=essential --include=make bookworm $@.new && $(SUDO) mv $@.new $@

.PHONY: test-bare
test-bare: needs bin/_bare ## the last commit's first tier as an ordinary user without namespaces, in a Debian with only make and Go
	go list $(GOTAGS) -deps -test ./... >/dev/null # downloads the modules
	git archive HEAD | $(SUDO) unshare --mount --net testnet/bare.sh $(abspath bin/_bare) "$$(go env GOROOT)" "$$(go env GOMODCACHE)"

# How many of the suites below run at once. Each waits for much of its time. JOBS=1 runs them in turn.
JOBS := 4
SIDE_BY_SIDE = --no-print-directory --jobs=$(JOBS) --keep-going --output-sync=line --assume-old=build --assume-old=bin/isolate

# Everything is compiled first, so that no suite shares the cores with the compiler. The longest suites are named first.
.PHONY: test-system
test-system: test-programs ## the second tier: the race detector, Podman, testnets, kubectl, the console; installs its packages and uses sudo
	@$(MAKE) $(SIDE_BY_SIDE) test-world test-live test-race test-hosts test-kube test-console test-real test-modules test-plain

# All packages are installed beforehand, since only one apt can run at a time.
.PHONY: test-programs compile-race compile-modules
test-programs test-long: DEBIAN += python3-kubernetes libxml2 $(CONSOLE_DEBIAN) $(REAL_DEBIAN) $(if $(shell command -v npm),,npm)
test-programs test-long: COMMANDS += chromium certutil npm
test-programs: needs deps build web bin/isolate bin/lan ## install and build what the second tier needs, to run one of its suites alone
	@$(MAKE) $(SIDE_BY_SIDE) bin/_real compile-race clients released bin/_avahi bin/holon-next \
	  $(CONSOLE)/node_modules $(CONSOLE_TESTS)/dist compile-modules

compile-race:
	$(RACE) go list $(GOTAGS) -race -test -export $(CONCURRENT) >/dev/null

# After the clients, which compile most of the same libraries.
compile-modules: bin/kubectl bin/helm
	for m in $(MODULES); do (cd $$m && go vet ./...); done

# The suites of `make test-system`. Each that changes the network or mounts makes namespaces of its own.
.PHONY: test-pure test-world test-race test-plain test-live test-hosts test-real test-kube test-modules

# The seeded world only computes, so it gets the time that the others leave.
test-world:
	HOLON_TEST_SYSTEM=1 nice -n 19 go test $(GOTAGS) -vet=off $(WORLD_FLAGS) ./testnet

test-race:
	$(RACE) go test $(GOTAGS) -vet=off $(TEST_FLAGS) $(CONCURRENT)

test-plain:
	go test $(GOTAGS) -vet=off $(LIVE_FLAGS) $(LEFT_OVER)

# These take as long as the rest of their package, and have hosts of their own.
ON_HOSTS := '^(TestHosts|TestHostsBehindRouters|TestBadDaysOfAHost)$$'
test-live:
	go test $(GOTAGS) -vet=off $(LIVE_FLAGS) -skip $(ON_HOSTS) ./testnet/live

test-hosts:
	go test $(GOTAGS) -vet=off $(LIVE_FLAGS) -run $(ON_HOSTS) ./testnet/live

test-real:
	go test $(GOTAGS) -vet=off $(LIVE_FLAGS) $$(go list $(GOTAGS) $(LIVE) | grep /live/)

test-kube:
	cd testnet/kube && go test -vet=off $(LIVE_FLAGS) ./...

test-modules:
	cd testnet/clients && go test -vet=off $(LIVE_FLAGS) -v ./...
	cd testnet/bench && HOLON_TEST_SYSTEM=1 go test -vet=off ./...
	cd testnet/upstream && HOLON_TEST_SYSTEM=1 go test -vet=off ./...
	cd testnet/differential && go test -vet=off $(LIVE_FLAGS) ./...

# A part of `make test`.
test-pure:
	go vet $(GOTAGS) ./...
	go test $(GOTAGS) -vet=off $(PURE)

# Below testnet/ the race detector has nothing to find: the nodes are simulated, or programs of their own.
COUNT := 10
RUN   := .
stress-race = $(if $(filter testnet%,$(PKG:./%=%))$(shell grep -ls testenv.FullSpeed $(PKG)/*_test.go),,-race)
.PHONY: stress
stress: ## repeat the second tier in the directory PKG=./node beside busy cores, until one fails; COUNT=10 RUN=TestName
	@[ -n "$(PKG)" ] || { echo "stress: name a package's directory, as in: make stress PKG=./node"; exit 1; }
	cd $(PKG) && $(if $(stress-race),$(RACE)) go test $(GOTAGS) $(stress-race) -vet=off -failfast -count=$(COUNT) -timeout 3h \
	  -run '$(value RUN)' -exec "$(AS_SYSTEM) $(CURDIR)/testnet/stress.sh" .

.PHONY: quick
quick: ## a minute's check while you work: format, vet, the pure packages, a few histories; needs no root
	@unformatted=$$(find . \( -path ./bin -o -name node_modules \) -prune -o -name '*.go' -exec gofmt -l {} +); \
	  [ -z "$$unformatted" ] || { echo "gofmt -w these:"; echo "$$unformatted"; exit 1; }
	go vet $(GOTAGS) $(PURE) ./testnet
	go test $(GOTAGS) $(PURE)
	go test ./testnet -run '^TestHistories$$' -histories=20

.PHONY: test-long
test-long: needs deps build web clients released bin/_real bin/_avahi bin/holon-next ## the third tier: far more seeds, histories and crashes; takes hours
	HOLON_TEST_LONG=1 $(RACE) go test $(GOTAGS) $(TEST_FLAGS) -timeout 3h $$(go list $(GOTAGS) ./... | grep -v -e /testnet/live -e /restic)
	HOLON_TEST_LONG=1 go test ./testnet $(WORLD_FLAGS) -histories=10000
	HOLON_TEST_LONG=1 go test $(GOTAGS) $(LIVE_FLAGS) -timeout 3h $(LIVE)
	HOLON_TEST_LONG=1 go test $(GOTAGS) $(LIVE_FLAGS) $(LEFT_OVER)
	HOLON_TEST_LONG=1 $(MAKE) --no-print-directory test-kube test-modules
	@$(MAKE) --no-print-directory test-bare test-differential test-volumes test-cuts test-fencing test-soak test-podman5 test-install test-arm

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
# checkout's result, it looks for the nolint comments over there. So each path has its own cache. It is beside Go's,
# where a fresh clone at the same path finds it: filling it takes ten minutes on a small machine.
.PHONY: lint
lint: export GOLANGCI_LINT_CACHE := $(dir $(shell go env GOCACHE))holon-lint/$(firstword $(shell pwd -P | cksum))
lint: lint-console ## golangci-lint on every module, tests included; types and eslint of the console
	for m in . $(MODULES); do (cd $$m && go run $(GOLANGCI) run ./...); done

# One function that calls methods by reflection, as text/template does, makes the linker keep every method: the program grows by a quarter.
.PHONY: lint-reflection
lint: lint-reflection
lint-reflection: ## nothing in the program keeps the linker from dropping unused methods
	@deps=$$(go build $(GOTAGS) -ldflags '-s -w -dumpdep' -o /dev/null ./cmd/holon 2>&1) || { tail -n 20 <<<"$$deps"; exit 1; }; \
	  grep -q ' -> main.main' <<<"$$deps" || { echo "lint-reflection: the linker has printed no dependencies"; exit 1; }; \
	  ! grep -m 1 '<ReflectMethod>' <<<"$$deps" || { echo "lint-reflection: that calls methods by reflection; keep it out of the program"; exit 1; }

.PHONY: demo
demo: build web ## five nodes, a power cut, a partition, a heal; UI=1 waits for you to watch it in the console
	@as_root=; \
	if $(SUDO) true 2>/dev/null; then \
	  as_root=$(SUDO); $(MAKE) --no-print-directory deps || echo "demo: going on with what is installed"; \
	fi; \
	$$as_root env UI=$(UI) RUNTIME=$(RUNTIME) ./testnet/demo.sh

# It fetches its database at each run, so CI does not call it.
.PHONY: vulncheck
vulncheck: ## look for known vulnerabilities in the code that holon calls; needs the network
	go run $(GOVULNCHECK) -tags "$$(tr ' ' , <<<'$(TAGS)')" ./cmd/holon ./runtime/process/shim/cmd

# Debian has no kube-apiserver.
bin/_kubernetes:
	micromamba create --yes --quiet --prefix $(abspath $@) --override-channels --channel conda-forge kubernetes-server=1.34 etcd

.PHONY: test-differential
test-differential: needs build bin/_kubernetes ## the same requests to holon and to kube-apiserver; RECORD=1 records its answers; needs micromamba
	cd testnet/differential && go test $(LIVE_FLAGS) . -kubernetes $(abspath bin/_kubernetes/bin) $(if $(RECORD),-record)

RUN_BENCH = cd testnet/bench && go test . && go run . -bin ../../bin -manifest ../../examples/web.yaml -out ../../docs/internals/benchmarks.md

.PHONY: bench bench-long
bench: deps build web bin/_real bin/_kubernetes ## the first table of docs/internals/benchmarks.md, beside Kubernetes; needs root, micromamba and a quiet machine
	$(RUN_BENCH) -rows headline $(BENCH_FLAGS)

bench-long: DEBIAN += keepalived rsync python3
bench-long: COMMANDS += keepalived rsync python3 nginx
bench-long: deps build web bin/nginx bin/_real bin/_kubernetes bin/backup-measure ## its other rows, at the same commit
	$(RUN_BENCH) -rows long $(BENCH_FLAGS)

.PHONY: clean
clean: ## remove what the other targets made
	$(if $(wildcard bin/_*),$(SUDO) rm -rf --one-file-system bin/_*)
	rm -rf bin dist $(NODE_CLIENTS)/dist $(NODE_CLIENTS)/node_modules
	rm -rf $(CONSOLE)/node_modules $(CONSOLE_TESTS)/dist $(CONSOLE_TESTS)/node_modules
