# What the long proofs and the benchmarks of backups need. The Makefile includes this.

# The underscore keeps the go command out of it.
bin/_rclone:
	@command -v micromamba >/dev/null || { echo "the tests get an S3 server, rclone, from conda-forge with micromamba: install that first"; exit 1; }
	micromamba create --yes --quiet --prefix $(abspath $@) --override-channels --channel conda-forge rclone

# What `make bench` runs beside restic.
.PHONY: bin/backup-measure
bin/backup-measure:
	go build -ldflags "-s -w" -o $@ ./node/internal/backup/restic/measure
