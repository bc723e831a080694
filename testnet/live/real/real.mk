REAL_DEBIAN := podman mmdebstrap python3 openssl

# What testnet/live/real runs. The underscore keeps the go command out of it.
bin/_real: testnet/live/real/images.sh testnet/live/real/testdata/entrypoint
	@$(MAKE) --no-print-directory deps DEBIAN="$(REAL_DEBIAN)" COMMANDS="mmdebstrap"
	$(SUDO) $< $@

# Debian's avahi and libnss-mdns, unpacked. Installed, the daemon would start on this machine.
bin/_avahi:
	rm -rf $@.new && mkdir -p $@.new
	cd $@.new && apt-get download -qq -o APT::Sandbox::User=$$(id -un) avahi-daemon libavahi-core7 libavahi-common3 libdaemon0 libdbus-1-3 libnss-mdns && \
		for deb in *.deb; do dpkg-deb -x $$deb . && rm $$deb || exit 1; done
	mv $@.new $@

FAULTS := 100
.PHONY: test-fencing
test-fencing: needs deps build ## FAULTS=100 cuts, power cuts and SIGSTOPs against a pod that must run at most once
	HOLON_TEST_FAULTS=$(FAULTS) go test $(GOTAGS) $(LIVE_FLAGS) -timeout 0 -v -run TestAFencedPodNeverRunsTwice ./testnet/live/real

# Debian's Prometheus cannot discover Kubernetes.
bin/_prometheus:
	@command -v micromamba >/dev/null || { echo "test-prometheus gets Prometheus from conda-forge with micromamba: install that first"; exit 1; }
	micromamba create --yes --quiet --prefix $(abspath $@) --override-channels --channel conda-forge prometheus

test-long: bin/_prometheus

.PHONY: test-prometheus
test-prometheus: needs deps build bin/_real bin/_prometheus ## Prometheus as a pod scrapes three hosts; needs micromamba
	HOLON_TEST_LONG=1 go test $(GOTAGS) $(LIVE_FLAGS) -v -run Prometheus ./testnet/live/real

bin/_operators: $(wildcard $(addprefix testnet/live/real/operators/,build.sh go.mod */go.mod */main.go))
	@command -v micromamba >/dev/null || { echo "test-operators gets Prometheus, Traefik and OpenTofu from conda-forge with micromamba: install that first"; exit 1; }
	rm -rf $@-conda && micromamba create --yes --quiet --prefix $(abspath $@-conda) --override-channels --channel conda-forge prometheus traefik \
		opentofu terraform-provider-kubernetes
	testnet/live/real/operators/build.sh $(abspath $@) $(abspath $@-conda)

# An image of Debian's Patroni. It is apart from bin/_real, which the second tier needs.
bin/patroni.tar:
	@$(MAKE) --no-print-directory deps DEBIAN="$(REAL_DEBIAN)" COMMANDS="mmdebstrap"
	$(SUDO) mmdebstrap --quiet --variant=essential --format=tar --dpkgopt=force-unsafe-io --dpkgopt='path-exclude=/usr/share/doc/*' \
		--dpkgopt='path-exclude=/usr/share/locale/*' --dpkgopt='path-exclude=/usr/lib/postgresql/*/lib/bitcode/*' \
		--essential-hook='mkdir -p "$$1/etc/postgresql-common" && echo create_main_cluster = false >"$$1/etc/postgresql-common/createcluster.conf"' \
		--include=patroni,python3-kubernetes,postgresql bookworm $@.new
	mv $@.new $@

test-long: bin/_operators bin/patroni.tar

.PHONY: test-operators
test-operators: needs deps build bin/helm bin/kubectl bin/_real bin/_operators bin/patroni.tar ## real operators and OpenTofu, with CloudNativePG and Patroni through splits; needs micromamba
	HOLON_TEST_LONG=1 go test $(GOTAGS) $(LIVE_FLAGS) -v -run Operator ./testnet/live/real

.PHONY: test-answers
test-answers: needs deps build ## 100 nodes die right after they answer a write, and the others must have it
	HOLON_TEST_LONG=1 go test $(GOTAGS) $(LIVE_FLAGS) -v -run TestAnAnsweredWriteOutlivesItsNode ./testnet/live/real

# The machines boot the root that testnet/install uses.
.PHONY: year-needs test-year
year-needs:
	@$(MAKE) --no-print-directory deps DEBIAN="mmdebstrap systemd-container procps btrfs-progs xfsprogs" COMMANDS="mmdebstrap systemd-nspawn"
	@$(MAKE) --no-print-directory bin/_debian

test-long: year-needs

test-year: needs deps build bin/_real year-needs ## PostgreSQL on btrfs and XFS while machines with systemd are added, replaced, shut down and removed
	HOLON_TEST_LONG=1 go test $(GOTAGS) $(LIVE_FLAGS) -v -run TestAYearOfPlannedStops ./testnet/live/real

.PHONY: test-verdicts
test-verdicts: needs deps build ## applications lose each machine, and fare as 'holon apps' said: 500 simulated clusters, and ten on hosts
	HOLON_TEST_LONG=1 go test $(GOTAGS) $(WORLD_FLAGS) -v -run TestTheVerdictIsTrue ./testnet
	HOLON_TEST_LONG=1 go test $(GOTAGS) $(LIVE_FLAGS) -v -run TestTheVerdictIsTrue ./testnet/live/real

.PHONY: test-sites
test-sites: needs deps build bin/_real ## a hub and two sites behind NAT; one loses its uplink, a machine and its power under PostgreSQL
	HOLON_TEST_LONG=1 go test $(GOTAGS) $(LIVE_FLAGS) -v -run TestASiteLivesWithoutItsHub ./testnet/live/real
