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
