# The Podman suites with a current Podman, where `make test-system` uses the host's. The Makefile includes this.

# The underscore keeps the go command out of it.
PODMAN5 := bin/_podman5
$(PODMAN5):
	@command -v micromamba >/dev/null || { echo "test-podman5 gets Podman 5 from conda-forge with micromamba: install that first"; exit 1; }
	micromamba create --yes --quiet --prefix $(abspath $@) --override-channels --channel conda-forge 'podman=5'

# On cgroups v1 a rootless Podman has no cgroups, by which it would measure, and find the processes of a hostPID pod. Other runtimes
# need no root for these two.
NOT_ROOTLESS := 'TestConformance/UsageOf|TestConformance/HostSpaces'

# with-podman5 has go test run its binary with that Podman: rootful or rootless.
with-podman5 = $(TEST_FLAGS) -vet=off -count=1 -timeout 1h -exec "$(AS_SYSTEM) $(if $(filter rootless,$(1)),HOLON_TEST_ROOTLESS=1) $(abspath testnet/podman5.sh) $(abspath $(PODMAN5)) $(1)"

# The user nobody runs the rootless part, and must be able to read this clone.
.PHONY: test-podman5
test-podman5: needs build web $(PODMAN5) ## the Podman suites with conda-forge's Podman 5, rootful and rootless; needs micromamba
	@testnet/deps.sh "podman catatonit uidmap nftables iproute2 busybox-static" "newuidmap nft ip"
	go test $(GOTAGS) $(call with-podman5,rootful) ./runtime/podman
	go test $(GOTAGS) $(call with-podman5,rootless) ./runtime/podman -skip $(NOT_ROOTLESS)
	go test $(GOTAGS) $(call with-podman5,rootful) ./testnet/live -run 'TestEverydayVerbs/podman|TestServicesByName/podman|TestInTurn/podman|TestCompose'
