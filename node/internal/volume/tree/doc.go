// Package tree reads, writes and transfers the files of a volume.
//
// Walk reads a directory as a sequence of entries, and a Writer turns entries into files. Export and Import
// do the same with a tar archive. A Sender keeps a directory on another node up to date, where Receive runs.
//
// Neither the pod that owns a volume nor the source of an entry is trusted. Every file is reached from the open
// directory that holds it, one name at a time and without following a link, and is then used only through its
// descriptor. So nothing outside the volume is read or written, however its files change meanwhile.
//
// Owners are the IDs that a pod sees. Without root, this process's user is 0, and its subordinate IDs follow
// from 1, as in rootless Podman; see RunHelper. A file whose owner has no such ID is an error.
package tree
