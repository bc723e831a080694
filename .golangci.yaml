# A short list on purpose: each linter here finds bugs or settles one question
# of taste for good. The shape of the tree is checked by testnet/internal/tidy instead.
version: "2"

run:
  build-tags: # as in the Makefile; without them Podman's bindings want C headers
    - remote
    - exclude_graphdriver_btrfs
    - containers_image_openpgp
    - grpcnotrace
    - install # the tests of testnet/install
    - machines # the test of testnet/machines

linters:
  default: none
  enable:
    - bodyclose # an unread response body is a leaked connection
    - errcheck
    - errorlint # errors are wrapped here, so == and type switches miss them
    - govet
    - importas
    - ineffassign
    - misspell
    - nolintlint
    - staticcheck
    - unconvert
    - unused
  settings:
    errcheck:
      exclude-functions:
        - (io.Closer).Close # closing what was only read: there is nothing left to lose
        - (*os.File).Close # files that are written are synced, and that error is checked
        - (*os.Root).Close
        - golang.org/x/sys/unix.Close
        - (net.Conn).Close # the peer may have closed first
        - (*net.conn).Close
        - (net.Listener).Close
        - (*google.golang.org/grpc.ClientConn).Close
        - (k8s.io/apimachinery/pkg/util/httpstream.Connection).Close
        - (*k8s.io/apimachinery/pkg/util/httpstream/wsstream.Conn).Close
        - (github.com/libp2p/go-libp2p/core/network.MuxedStream).Reset
        - (*io.PipeReader).Close # never fails
        - (*io.PipeWriter).Close
        - (*os.Process).Release
        - os.Remove # clean-up, mostly after a failure that is reported itself
        - os.RemoveAll
        - fmt.Fprint # into a hash, or to a client that may be gone; a buffered writer says it in Flush
        - fmt.Fprintf
        - (*bufio.Writer).Write
        - (*bufio.Writer).WriteByte
        - (*bufio.Writer).WriteString
    errorlint:
      errorf: false # %v where callers are not to recognise the cause
    importas:
      no-unaliased: true
      alias:
        # There are two runtimes. Ours keeps the plain name, Go's is spelled out.
        - pkg: ^runtime$
          alias: goruntime
        - pkg: ^k8s\.io/api/(\w+)/(v\w+)$
          alias: $1$2
        - pkg: ^k8s\.io/apimachinery/pkg/apis/meta/v1$
          alias: metav1
    nolintlint:
      require-explanation: true
      require-specific: true
      allow-unused: false
    staticcheck:
      checks:
        - all
        - -ST1000 # testnet/internal/tidy counts package comments, one each
        - -ST1003 # Kubernetes writes podIP and podIPs; so do we
        - -ST1005 # an error may begin with a name: Podman, ServiceAccount
        - -ST1020 # a comment need not begin with the name it explains
        - -ST1021 # same, for types
        - -ST1022 # same, for variables
        - -QF* # other ways to write the same
  exclusions:
    rules:
      - path: (_test\.go|/(p2ptest|runtimetest)/.*\.go)$
        linters: [errcheck, bodyclose] # a test asserts what it is about; clean-up may fail
      - text: corev1\.Endpoint\w+ is deprecated # in favour of EndpointSlices, and still in many manifests
        linters: [staticcheck]
      - source: SlotIndex\(|int\(.*w\.First\) # a state.SlotIndex is an int on 64-bit processors only
        linters: [unconvert]

formatters:
  enable:
    - gofmt

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
