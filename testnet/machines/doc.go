// Package machines tests holon on two stock Debian machines under qemu, for what hosts made of namespaces lack: cgroups v2,
// the kernel's WireGuard, a shutdown and a boot. The test has the build tag "machines", because it needs what
// `make test-machines` prepares.
package machines
