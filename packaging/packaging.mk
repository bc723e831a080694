# Packages, installation, and the tests of both. The Makefile includes this.
VERSION := $(shell packaging/version.sh)

PREFIX ?= /usr/local
DIST   := dist
# Debian's names. armhf is ARMv7, unless GOARM=6 is set.
ARCHS  := amd64 arm64 armhf

.PHONY: FORCE
bin/holon-%: FORCE
	export GOARCH=$(*:armhf=arm) && $(call build-holon,$@,$(VERSION))

.PHONY: deb tarball install uninstall
deb: ## write Debian packages to dist/, for ARCHS="amd64 arm64 armhf"
tarball: ## write archives for other distributions to dist/, likewise
deb tarball: build $(ARCHS:%=bin/holon-%)
	for arch in $(ARCHS); do packaging/pack.sh $@ bin/holon-$$arch $$arch $(VERSION) $(DIST); done

install: ## install program, unit, completion and man pages below PREFIX=/usr/local
uninstall: ## remove them again
install uninstall: build
	@PREFIX="$(PREFIX:~/%=$(HOME)/%)" DESTDIR="$(DESTDIR)" packaging/pack.sh $@ bin/holon

# The versions that updates are tested from, built from the history of this clone: the releases, and the first build with Services.
RELEASED       := $(LIVE_RELEASES) ca05d78
RELEASED_CACHE := $(call cached,released,<(go version; echo '$(GOFLAGS) $(call link-holon)'))
.PRECIOUS: $(RELEASED_CACHE)/%
$(RELEASED_CACHE)/%:
	dir=$$(mktemp -d) && trap 'rm -r $$dir' EXIT && git archive $* | tar -x -C $$dir && cd $$dir && $(call link-holon,$@.$$$$,$*) && mv $@.$$$$ $@

bin/released/%: $(RELEASED_CACHE)/%
	@install -D $< $@

# The underscore keeps the go command out of these.
ROOTS := bin/_debian
$(ROOTS): testnet/install/roots.sh packaging/debian/control
	$(SUDO) env SUITE=$(SUITE) $< $@

.PHONY: install-needs machines-needs crossed-needs arm-needs arm-builds arm-units
install-needs:
	@$(MAKE) --no-print-directory needs deps DEBIAN="mmdebstrap systemd-container iproute2 procps busybox-static" COMMANDS="mmdebstrap systemd-nspawn"
	@$(MAKE) --no-print-directory $(ROOTS) $(RELEASED:%=bin/released/%)
	$(call build-holon,bin/next/holon,$(VERSION)-next)
	@$(MAKE) --no-print-directory deb tarball ARCHS=amd64
	packaging/pack.sh deb bin/next/holon amd64 $(VERSION)-next bin/next

MACHINE := bin/_machine
$(MACHINE): testnet/machines/image.sh packaging/debian/control
	$(SUDO) $< $@

machines-needs:
	@$(MAKE) --no-print-directory needs deps DEBIAN="mmdebstrap qemu-system-x86 e2fsprogs openssh-client iproute2 curl" \
	  COMMANDS="mmdebstrap qemu-system-x86_64 mkfs.ext4 ssh"
	@$(MAKE) --no-print-directory $(MACHINE) deb ARCHS=amd64

crossed-needs:
	@$(MAKE) --no-print-directory needs deps DEBIAN="mmdebstrap qemu-system-x86 e2fsprogs openssh-client iproute2" \
	  COMMANDS="mmdebstrap qemu-system-x86_64 mkfs.ext4 ssh-keygen"
	@$(MAKE) --no-print-directory $(MACHINE)
	go build $(GOTAGS) -o bin/crossed ./testnet/machines/crossed

arm-builds: bin/holon-arm64 bin/holon-armhf

arm-needs:
	@$(MAKE) --no-print-directory needs deps deb DEBIAN="qemu-user-static iproute2" COMMANDS="qemu-arm-static qemu-aarch64-static"

EMULATED := $(filter-out ./testnet/%,$(PURE))
arm-units:
	GOARCH=arm go test $(GOTAGS) -vet=off $(TEST_FLAGS) -timeout 2h -exec qemu-arm-static $(EMULATED)
	GOARCH=arm64 go test $(GOTAGS) -vet=off $(TEST_FLAGS) -timeout 2h -exec qemu-aarch64-static $(EMULATED)

.PHONY: lint-api
lint: lint-api
lint-api: ## compare exported Go names, commands and flags with those of every release
	@$(COMPAT)

# $(COMPAT) VERSION DIRECTORY describes a release.
COMPAT = GOFLAGS="$(GOFLAGS) -tags=$$(tr ' ' , <<<'$(TAGS)')" go run ./testnet/internal/compat

.PHONY: describe-release
describe-release: ## record what a release offers, for lint-api: NUMBER=0.2.0 COMMIT=HEAD
	dir=$$(mktemp -d) && trap 'rm -r $$dir' EXIT && git archive $(or $(COMMIT),HEAD) | tar -x -C $$dir && \
	  $(COMPAT) $(or $(NUMBER),$(error set NUMBER to that of the release)) $$dir
