// Package real runs real programs from Debian's packages on hosts that are set up as users' are: with ufw on, sshd on
// port 22, and holon started without options. Stand-in images and testnets hide what only these show.
package real
