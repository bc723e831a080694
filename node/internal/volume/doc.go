// Package volume is the shell's side of volumes. It lists, removes, promotes and undeletes the volumes of all nodes.
// The core decides which volumes are in use: see storage and volume under node/core/internal.
//
// The packages below it move a volume to another node (move), change its class (convert), export and import its files
// (archive), bind a claim to other data (rebind), drive the disk process (replicated), mount NFS shares (nfs), look after
// the bind mounts of Compose projects (hostdata), copy within a node (localcopy), and read and write the files themselves (tree).
// Three only look: whether files will fit (room), how full a volume is (gauge), and whether a user's own disk is mounted (ownmount).
//
// # The life of a replicated volume
//
//  1. The node that admits the first pod formats an image, binds the claim, and stores a note that makes it the primary.
//  2. Its disk process (node/disk/agent) mounts the image, and appends each write and flush to a log in shared memory. The
//     copies that the core has chosen are compared with it by hash, get what differs, and then replay that log.
//  3. With three voters, the primary pins each copy that is current, and then lists it in the volume's register. From then
//     on no flush is acknowledged without that copy, until the register has dropped it.
//  4. When the primary is gone, a listed copy takes the next term from the register and names itself in the claim. The pods
//     follow the claim. The old primary needs either that copy or the register, so it acknowledges nothing more.
//     A primary that starts again needs the voters too, or a waiver from each listed copy.
//  5. A forced promotion renames an image instead. That makes a new volume, and the images of the old one stay until a user
//     removes them. So does a repair, with a copy of the image that e2fsck has mended.
//  6. An image whose disk refuses a write takes no further one, and comes back as after a power cut when the disk works again.
//
// # Invariants
//
// The simulator checks these. "Eventually" means once faults have stopped.
//
//   - A node that knows that a claim's data is elsewhere starts no run with it, and stops existing ones within 10 s.
//     Eventually, each wanted slot runs where its data is.
//   - A claim that has data never gets a fresh volume, and a volume is removed only after its claim is deleted.
//   - The volume of a deleted claim stays for its whole wait, unless its disk is almost full or a user removes it. An
//     undeleted one stays. Eventually, every other one is gone (D5).
//   - No run starts with a user-defined volume that an older claim holds, and existing ones stop within 10 s. Eventually,
//     one claim on one node uses it.
//   - A node that mounts a replicated volume has every write that was acknowledged in it, and no earlier primary
//     acknowledges another. An image is Inconsistent, or in a state that a power cut could have left. The last image with
//     all writes stays. Eventually, each volume has its copies and its pod (D1 to D3, D5, D7).
//   - Eventually, a pod with replicated volumes runs if some node could run it.
package volume
