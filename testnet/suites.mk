# The suites: testnet/internal/suites/table.go says what each needs and runs. The Makefile includes this.

# bin/prove is built and not run with `go run`, which would not pass a SIGTERM on.
.PHONY: bin/prove
bin/prove:
	@go build -o $@ ./testnet/internal/prove

PROVE = HOLON_TAGS="$(TAGS)" HOLON_RACE="$(RACE)" HOLON_AS_SYSTEM="$(AS_SYSTEM)" exec bin/prove

.PHONY: gate owed prove prove-here
gate: ## what CI runs: make test, the linter, 100 histories and a core of live tests; uses sudo and apt
owed: ## say which of the other suites are due
gate owed: bin/prove
	@$(PROVE) $@

# The clone lets editing go on. It gets no variable of make's command line, so that a recorded run always has its full size.
PROVING := bin/_prove
prove: ## run what is owed, or SUITES="system cuts", in a clone of HEAD, and record it in testnet/proofs.tsv
	@mkdir -p bin; exec 9>$(PROVING).lock; \
	flock --nonblock 9 || { echo "prove: another 'make prove' runs in this checkout; wait for it"; exit 1; }; \
	git diff --quiet HEAD -- ':!testnet/proofs.tsv' || echo "prove: this proves the last commit, without your changes since"; \
	$(SUDO) rm -rf --one-file-system $(PROVING); \
	git -c advice.detachedHead=false clone --quiet . $(PROVING); \
	MAKEFLAGS= make --no-print-directory -C $(PROVING) prove-here PROOFS="$(CURDIR)/testnet/proofs.tsv" SUITES="$(SUITES)" 9>&- & \
	trap 'kill $$! && wait' TERM INT; wait $$!

prove-here: bin/prove
	@$(PROVE) record "$(PROOFS)" $(SUITES)

# Any suite runs here and now as test-NAME, without a record. SEED=N repeats a seed.
test-%: bin/prove
	@$(PROVE) run $*

test-system: ## the second tier: the race detector, Podman, testnets, kubectl, the console; installs its packages and uses sudo
test-long: ## the third tier: far more seeds, histories and crashes; takes many hours
test-console: ## the console: unit tests, and Chromium on a testnet
test-fuzz: ## FUZZ=20s of search by each fuzz target
test-scale: ## NODES=100 real nodes, split and healed, and an update of twenty; needs the whole machine
test-soak: ## SOAK=60m of faults, rollouts and clients on five nodes
test-differential: ## the same requests to holon and to kube-apiserver; RECORD=1 records its answers; needs micromamba
test-volumes: ## the long proofs of moves and backups: PostgreSQL, S3, 100 kills, a million files, 20 GB; needs micromamba
test-cuts: ## CUTS=100 power cuts and splits under PostgreSQL on a replicated volume, and its bad days
test-sick: ## each part of a machine dies, hangs and slows down under PostgreSQL, and the switch is away twenty times
test-commands: ## each command is cut after each of its writes, and 30 are struck under PostgreSQL
test-fencing: ## FAULTS=100 cuts, power cuts and SIGSTOPs against a pod that must run at most once
test-prometheus: ## Prometheus as a pod scrapes three hosts; needs micromamba
test-operators: ## real operators and OpenTofu, with CloudNativePG and Patroni through splits; needs micromamba
test-answers: ## 100 nodes die right after they answer a write, and the others must have it
test-year: ## PostgreSQL on btrfs and XFS while machines with systemd are added, replaced, shut down and removed
test-verdicts: ## applications lose each machine, and fare as 'holon apps' said: 500 simulated clusters, and ten on hosts
test-sites: ## a hub and two sites behind NAT; one loses its uplink, a machine and its power under PostgreSQL
test-install: ## install, update and remove holon on Debian machines with systemd; on amd64
test-machines: ## two stock Debian machines under qemu: cgroups v2, WireGuard, a reboot, uninstalling; on amd64
test-crossed: ## CROSSED=20m of writes to replicated volumes in a stock Debian machine that is short of memory; on amd64
test-arm: ## a node from each ARM package, and the tests of the pure packages, under qemu-user
