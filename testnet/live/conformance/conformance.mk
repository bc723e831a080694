CONFORMANCE_MODULE := testnet/live/conformance/suite
# Nothing in the suite computes much, and without optimisation it compiles in half the time.
SUITE_FLAGS := -gcflags='all=-N -l -dwarf=false' -ldflags='-s -w -X k8s.io/component-base/version.gitVersion=v1.35.0'

bin/_suite: $(wildcard $(CONFORMANCE_MODULE)/*)
	rm -rf $@.new && mkdir -p $@.new
	go -C $(CONFORMANCE_MODULE) test -c -vet=off $(SUITE_FLAGS) -o $(abspath $@.new)/suite.test .
	go -C $(CONFORMANCE_MODULE) build $(SUITE_FLAGS) -o $(abspath $@.new)/ tool
	rm -rf $@ && mv $@.new $@

bin/_suite-images: testnet/live/conformance/images.sh | bin/_suite
	@testnet/deps.sh "$(REAL_DEBIAN)" "mmdebstrap"
	$(SUDO) $< $@ $(abspath bin/_suite) "$$(go -C $(CONFORMANCE_MODULE) list -m -f '{{.Dir}}' k8s.io/kubernetes)"

FOCUS :=
CONFORMANCE_FLAGS :=
.PHONY: conformance
conformance: needs deps build bin/kubectl bin/_suite bin/_suite-images ## Kubernetes' conformance suite on three hosts; FOCUS=sig-apps for a part
	go build $(GOTAGS) -o bin/conformance ./testnet/live/conformance
	$(SUDO) bin/conformance -focus '$(value FOCUS)' $(CONFORMANCE_FLAGS)
