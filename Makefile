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

# Program, tests and linter are compiled alike, so that each library is compiled once. Only the race detector needs C,
# and with C comes the SQLite of Podman's libraries, which nothing here runs and which takes minutes to optimise.
# Every program is linked without debugging information, so the compiler need not write any.
COMPILE_FLAGS      := -trimpath -gcflags=all=-dwarf=false
export CGO_ENABLED := 0
export GOFLAGS     := $(strip $(filter-out $(COMPILE_FLAGS),$(shell go env GOFLAGS)) $(COMPILE_FLAGS))
# The detector sleeps for a second at each exit, and the scripts run hundreds of commands.
RACE := CGO_ENABLED=1 CGO_CFLAGS=-O0 GORACE=atexit_sleep_ms=0

# What only computes: no disk, no network, no other program.
PURE := ./testnet/internal/tidy ./crdt ./crdt/seal ./crdt/snapshot ./crdt/state/... ./scheduler/... ./p2p/cert ./p2p/quorum ./p2p/swim ./node/core/... ./node/disk/mirror ./node/api/rbac
# The second tier runs its test programs through this: as root, and so that a missing need fails. The compiler does not run as root.
AS_SYSTEM   = $(if $(SUDO),$(SUDO) --preserve-env --set-home env 'PATH=$(PATH)' 'GOMODCACHE=$(shell go env GOMODCACHE)',env) HOLON_TEST_SYSTEM=1

# What is slow to make is kept beside Go's cache, where every clone finds it.
CACHE := $(dir $(shell go env GOCACHE))holon
# $(call cached,NAME,FILES) is a path in there that changes with the files of the recipe.
cached = $(CACHE)/$(1)-$(firstword $(shell cat $(2) | cksum))

# What `make bench` measures: BENCH_FLAGS="-rows visible,idle" for other rows.
BENCH_FLAGS :=

# What holon is only compared with or driven by has modules of its own.
MODULES := $(patsubst %/go.mod,%,$(wildcard testnet/*/go.mod))

GOLANGCI := github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.12.2
GOVULNCHECK := golang.org/x/vuln/cmd/govulncheck@v1.10.0

# What Podman needs on Debian 12 to run containers with a network, and the rest of what the demo uses.
DEMO_DEBIAN := podman runc conmon catatonit netavark aardvark-dns iptables iproute2 nftables ca-certificates curl e2fsprogs
# gcc and libc6-dev are for the race detector, and busybox-static is the tests' image.
# restic, sftp-server and sqlite3 prove the backups; uidmap, volumes without root.
# e2fsprogs, btrfs-progs and xfsprogs make the file systems on which volumes and power cuts are tested.
DEBIAN := $(DEMO_DEBIAN) busybox-static gcc libc6-dev restic openssh-sftp-server sqlite3 uidmap btrfs-progs xfsprogs git openssh-client python3 openssl

# What makes images of Debian's packages.
REAL_DEBIAN := podman mmdebstrap

# Commands of theirs, to look for where there is no dpkg.
COMMANDS := podman busybox ip iptables nft gcc curl restic sqlite3 git ssh

.PHONY: help
help: ## list the targets
	@grep -hE '^[a-z0-9-]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 19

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
LIVE_RELEASES := 2738428 921c3eb de1bc2fc 6b16eacf
IN_HISTORY    := $(foreach c,$(LIVE_RELEASES),$(shell git cat-file -e '$(c)^{commit}' 2>/dev/null && echo $(c)))
.PHONY: released last-release
last-release: bin/released/$(lastword $(LIVE_RELEASES))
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
$(NODE_CLIENTS)/dist: $(wildcard $(addprefix $(NODE_CLIENTS)/,*.ts *.json eslint.config.js)) | npm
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
	@testnet/deps.sh "python3-kubernetes libxml2" python3

.PHONY: npm
npm:
	@command -v npm >/dev/null || testnet/deps.sh npm npm

# The console's page. What `make console` writes is committed, so that `make build` needs no npm.
CONSOLE       := node/web
CONSOLE_TESTS := testnet/console
%/node_modules: %/package-lock.json | npm
	cd $* && npm ci --ignore-scripts --no-audit --no-fund --loglevel=error
	@touch $@

$(CONSOLE_TESTS)/dist: $(CONSOLE_TESTS)/node_modules $(wildcard $(CONSOLE_TESTS)/*.ts)
	cd $(CONSOLE_TESTS) && npm run --silent build
	@touch $@

.PHONY: console lint-console console-needs console-units console-browser
console: $(CONSOLE)/node_modules ## format node/web/src and build the console's page from it; needs npm
	cd $(CONSOLE) && npm run --silent format && npm run --silent build

lint-console: $(CONSOLE)/node_modules $(CONSOLE_TESTS)/node_modules $(NODE_CLIENTS)/dist
	cd $(CONSOLE) && npm run --silent lint
	cd $(CONSOLE_TESTS) && npm run --silent lint

console-needs: bin/isolate bin/lan $(CONSOLE)/node_modules $(CONSOLE_TESTS)/dist
	@testnet/deps.sh "chromium fonts-dejavu-core libnss3-tools" "chromium certutil"

console-units: $(CONSOLE)/node_modules
	cd $(CONSOLE) && npm run --silent test

console-browser:
	cd $(CONSOLE_TESTS) && $(AS_SYSTEM) $(abspath bin/isolate) npm run --silent test
	cd $(CONSOLE_TESTS) && $(AS_SYSTEM) $(abspath bin/isolate) npm run --silent test-phone

.PHONY: deps
deps: ## install the Debian packages that the tests need; it never removes one
	@testnet/deps.sh "$(DEBIAN)" "$(COMMANDS)"

.PHONY: needs
needs:
	@if [ -n "$(SUDO)" ]; then \
	  echo "needs: these tests make mounts, network namespaces and containers: they run through sudo."; \
	  command -v sudo >/dev/null || { echo "needs: there is no sudo here; run make as root"; exit 1; }; \
	fi

include testnet/live/real/real.mk
include testnet/live/conformance/conformance.mk

# Many tests wait, so one package more than there are cores runs at a time. The other tiers draw new seeds for the properties.
TEST_FLAGS :=
.PHONY: test
test: ## the first tier: units, properties, formats, CLI scripts, a short simulation; needs only Go
	@echo "test: the pure packages come first. A first run then compiles libp2p, Podman's bindings and Kubernetes' libraries, which takes minutes."
	@RAPID_SEED=$${RAPID_SEED:-1} go test $(GOTAGS) -vet=off -p $$(($$(nproc) + 1)) -timeout 30m $(TEST_FLAGS) $(PURE) ./...

include testnet/suites.mk

# Its Go has a build cache of its own, so the first run compiles everything.
bin/_bare:
	@testnet/deps.sh "mmdebstrap iproute2" "mmdebstrap ip"
	mkdir -p bin && $(SUDO) rm -rf --one-file-system $@.new
	$(SUDO) mmdebstrap --quiet --variant=essential --include=make bookworm $@.new && $(SUDO) mv $@.new $@

.PHONY: test-bare
test-bare: needs bin/_bare ## the last commit's first tier as an ordinary user without namespaces, in a Debian with only make and Go
	go list $(GOTAGS) -deps -test ./... >/dev/null # downloads the modules
	git archive HEAD | $(SUDO) unshare --mount --net testnet/bare.sh $(abspath bin/_bare) "$$(go env GOROOT)" "$$(go env GOMODCACHE)"

.PHONY: test-programs
test-programs: needs deps build web bin/_real bin/_avahi bin/holon-next clients released console-needs ## install and build what the second tier needs, to run a test by hand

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

include packaging/packaging.mk
include testnet/podman5.mk
include testnet/volumes.mk

# The linter finds a cached result by the contents of the files, but stores their absolute paths in it, and filling its cache takes
# ten minutes on a small machine. So every clone is linted as a copy at one path, and they take turns. It also runs go vet's checks.
LINTED := $(CACHE)/lint/tree
.PHONY: lint lint-go
lint: lint-console lint-go ## golangci-lint on every module, tests included; types and eslint of the console
lint-go: export GOLANGCI_LINT_CACHE := $(CACHE)/lint/results
lint-go:
	@mkdir -p $(LINTED); exec 9>$(LINTED).lock; flock 9; rm -r $(LINTED); mkdir $(LINTED); \
	tar -c --exclude=./bin --exclude=./dist --exclude=./.git --exclude=node_modules . | tar -x -C $(LINTED); \
	for m in . $(MODULES); do echo "golangci-lint $$m"; (cd $(LINTED)/$$m && go run $(GOLANGCI) run ./...); done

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
	  as_root=$(SUDO); testnet/deps.sh "$(DEMO_DEBIAN)" "podman ip iptables nft curl" || echo "demo: going on with what is installed"; \
	fi; \
	$$as_root env UI=$(UI) RUNTIME=$(RUNTIME) ./testnet/demo.sh

# It fetches its database at each run, so CI does not call it.
.PHONY: vulncheck
vulncheck: ## look for known vulnerabilities in the code that holon calls; needs the network
	go run $(GOVULNCHECK) -tags "$$(tr ' ' , <<<'$(TAGS)')" ./cmd/holon ./runtime/process/shim/cmd

# Debian has no kube-apiserver.
bin/_kubernetes:
	micromamba create --yes --quiet --prefix $(abspath $@) --override-channels --channel conda-forge kubernetes-server=1.34 etcd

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

.PHONY: clean-cache
clean-cache: ## remove the images, releases and the linter's results that all clones share
	$(SUDO) rm -rf --one-file-system "$(CACHE)"/{real-*,released-*,lint}
