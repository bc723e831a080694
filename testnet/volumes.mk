# The long proofs of volumes and backups. The Makefile includes this.

# The underscore keeps the go command out of it.
RCLONE := bin/_rclone
$(RCLONE):
	@command -v micromamba >/dev/null || { echo "the tests get an S3 server, rclone, from conda-forge with micromamba: install that first"; exit 1; }
	micromamba create --yes --quiet --prefix $(abspath $@) --override-channels --channel conda-forge rclone

test-volumes test-long: export PATH := $(PATH):$(abspath $(RCLONE))/bin
test-long: $(RCLONE)

.PHONY: test-volumes
test-volumes: needs deps $(RCLONE) ## the long proofs of moves and backups: PostgreSQL, S3, 100 kills, a million files, 20 GB; needs micromamba
	HOLON_TEST_LONG=1 go test $(GOTAGS) $(LIVE_FLAGS) -timeout 3h -v ./node/internal/backup/target ./node/internal/backup/restic
	go test $(GOTAGS) $(LIVE_FLAGS) ./node/internal/volume/tree -rapid.checks 5000
	@$(MAKE) --no-print-directory build web bin/_real
	HOLON_TEST_LONG=1 go test $(GOTAGS) $(LIVE_FLAGS) -v -run 'Backup|DuringAFreeze' ./testnet/live
	HOLON_TEST_LONG=1 go test $(GOTAGS) $(LIVE_FLAGS) -v -run Moves ./testnet/live/real

# What `make bench` runs beside restic.
.PHONY: bin/backup-measure
bin/backup-measure:
	go build -ldflags "-s -w" -o $@ ./node/internal/backup/restic/measure

CUTS := 100
SEED := 1
.PHONY: test-cuts
test-cuts: needs deps build bin/released/921c3eb bin/released/de1bc2fc bin/_real ## CUTS=100 power cuts and splits under PostgreSQL on a replicated volume, and its bad days; SEED=1
	HOLON_TEST_LONG=1 HOLON_TEST_CUTS=$(CUTS) HOLON_TEST_SEED=$(SEED) go test $(GOTAGS) $(LIVE_FLAGS) -timeout 0 -v \
	  -run 'TestPostgreSQLKeepsEveryCommit|TestBadDaysOfAReplicatedVolume' ./testnet/live/real
