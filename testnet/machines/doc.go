// Package machines tests holon on stock Debian machines under qemu, for what hosts made of namespaces lack: cgroups v2,
// the kernel's WireGuard, a shutdown and a boot, and memory that runs out. The tests have the build tag "machines", because they need
// what `make test-machines` and `make test-crossed` prepare.
package machines
