REAL_DEBIAN := podman mmdebstrap python3 openssl

# What testnet/live/real runs. The underscore keeps the go command out of it.
bin/_real: testnet/live/real/images.sh testnet/live/real/testdata/entrypoint
	@$(MAKE) --no-print-directory deps DEBIAN="$(REAL_DEBIAN)" COMMANDS="mmdebstrap"
	$(SUDO) $< $@
