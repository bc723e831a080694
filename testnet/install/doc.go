// Package install tests holon as it is shipped: installed, updated and removed on Debian machines that boot systemd in
// namespaces, and started on ARM under qemu-user. The tests have the build tag "install", because they need what
// `make test-install` and `make test-arm` prepare.
package install
