package target

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/pkg/sftp"
	"golang.org/x/crypto/ssh"

	"holon/node/internal/lib/progress"
)

// maxListing bounds the bytes of a listing, over SFTP or a stream.
const maxListing = 32 << 20

// LearnHostKey asks an SFTP server for its public key, without logging in. It
// returns the key for Credentials.HostKey, and its fingerprint for the user to compare.
func LearnHostKey(ctx context.Context, u URL) (key, fingerprint string, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, connectTimeout, errTimeout)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", u.sshAddress())
	if err == nil {
		defer conn.Close()
		defer context.AfterFunc(ctx, func() { conn.Close() })()
		seen := make(chan ssh.PublicKey, 1)
		_, _, _, err = ssh.NewClientConn(conn, u.sshAddress(), &ssh.ClientConfig{
			// In OpenSSH's order, so that the user sees the fingerprint that ssh shows.
			HostKeyAlgorithms: []string{
				ssh.KeyAlgoED25519, ssh.KeyAlgoECDSA256, ssh.KeyAlgoECDSA384, ssh.KeyAlgoECDSA521, ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256,
			},
			HostKeyCallback: func(_ string, _ net.Addr, key ssh.PublicKey) error {
				seen <- key
				return ErrRefused // which ends the handshake
			},
		})
		if len(seen) > 0 {
			key := <-seen
			return strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key))), ssh.FingerprintSHA256(key), nil
		}
	}
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return "", "", fmt.Errorf("%s: asking for the host key: %w; check that an SSH server listens at %s", u, err, u.sshAddress())
}

func sshConfig(u URL, c Credentials) (*ssh.ClientConfig, error) {
	pinned, _, _, _, err := ssh.ParseAuthorizedKey([]byte(c.HostKey))
	if err != nil {
		return nil, errors.New("the server's host key is missing or unreadable; it looks like \"ssh-ed25519 AAAA...\"")
	}
	config := &ssh.ClientConfig{User: u.User, HostKeyAlgorithms: []string{pinned.Type()}}
	if pinned.Type() == ssh.KeyAlgoRSA {
		config.HostKeyAlgorithms = []string{ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256}
	}
	config.HostKeyCallback = func(_ string, _ net.Addr, key ssh.PublicKey) error {
		if !slices.Equal(key.Marshal(), pinned.Marshal()) {
			return fmt.Errorf("%w: the server's host key is %s, not the pinned %s; if you changed it, pin the new one",
				ErrRefused, ssh.FingerprintSHA256(key), ssh.FingerprintSHA256(pinned))
		}
		return nil
	}
	if c.SSHKey != "" {
		signer, err := ssh.ParsePrivateKey([]byte(c.SSHKey))
		if err != nil {
			return nil, fmt.Errorf("reading the SSH key: %w; give a private key without a passphrase", err)
		}
		config.Auth = append(config.Auth, ssh.PublicKeys(signer))
	}
	if c.SSHPassword != "" {
		// Many a NAS asks for the password as a challenge.
		answer := func(_, _ string, questions []string, _ []bool) ([]string, error) {
			return slices.Repeat([]string{c.SSHPassword}, len(questions)), nil
		}
		config.Auth = append(config.Auth, ssh.Password(c.SSHPassword), ssh.KeyboardInteractive(answer))
	}
	if config.Auth == nil {
		return nil, errors.New("SFTP needs a private key or a password")
	}
	return config, nil
}

func sftpConnector(u URL, c Credentials) (connector, error) {
	config, err := sshConfig(u, c)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context) (Target, error) {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", u.sshAddress())
		if err != nil {
			return nil, err
		}
		defer context.AfterFunc(ctx, func() { conn.Close() })()
		s := &sftpServer{conn: &meteredConn{Conn: conn}, root: u.Path}
		if err := s.logIn(u.sshAddress(), config); err != nil {
			conn.Close()
			return nil, err
		}
		return s, nil
	}, nil
}

// A meteredConn fails when the server sends far more than was asked for. The
// library would gather an endless listing in memory.
type meteredConn struct {
	net.Conn
	left atomic.Int64
}

func (c *meteredConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.left.Add(-int64(n)) < 0 {
		return 0, errors.New("the server sends more than was asked for")
	}
	return n, err
}

type sftpServer struct {
	conn   *meteredConn
	client *sftp.Client
	root   string
}

// Moved implements progress.Counter.
func (s *sftpServer) Moved() uint64 { return progress.Moved(s.conn.Conn) }

func (s *sftpServer) logIn(address string, config *ssh.ClientConfig) error {
	s.conn.left.Store(maxListing)
	conn, channels, requests, err := ssh.NewClientConn(s.conn, address, config)
	var mismatch *ssh.AlgorithmNegotiationError
	switch {
	case errors.As(err, &mismatch):
		return fmt.Errorf("%w: %v; if the server's host key has changed, pin the new one", ErrRefused, err)
	case err != nil && strings.Contains(err.Error(), "unable to authenticate"):
		return fmt.Errorf("%w: the server does not let %s in; check the user, and the key or password", ErrRefused, config.User)
	case err != nil:
		return err
	}
	s.client, err = sftp.NewClient(ssh.NewClient(conn, channels, requests), sftp.UseConcurrentWrites(true))
	if err != nil {
		return fmt.Errorf("starting SFTP, which the server must offer: %w", err)
	}
	return nil
}

// begin starts a request for size bytes, and returns the path of name on the server.
func (s *sftpServer) begin(name string, size int) string {
	s.conn.left.Store(maxListing + 2*int64(size))
	return path.Join(s.root, name)
}

func explainSFTP(err error) error {
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w: permission denied; check that the user may read and write the directory", ErrRefused)
	}
	return err
}

func (s *sftpServer) has(extension string) bool {
	_, ok := s.client.HasExtension(extension + "@openssh.com")
	return ok
}

func (s *sftpServer) Put(_ context.Context, name string, data []byte) error {
	return s.write(s.begin(name, 0), data, func(temporary, name string) error {
		if s.has("posix-rename") {
			return s.client.PosixRename(temporary, name)
		}
		// The protocol's own rename does not replace a file, so here a
		// replaced file is missing for a moment.
		if err := s.client.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return s.client.Rename(temporary, name)
	})
}

func (s *sftpServer) Create(_ context.Context, name string, data []byte) error {
	return s.write(s.begin(name, 0), data, func(temporary, name string) error {
		_, err := s.client.Lstat(name)
		if errors.Is(err, fs.ErrNotExist) {
			return s.client.Rename(temporary, name) // if another was faster this fails, and the next try sees why
		}
		return errors.Join(err, s.client.Remove(temporary))
	})
}

func (s *sftpServer) write(name string, data []byte, publish func(temporary, name string) error) error {
	if err := s.makeDir(path.Dir(name)); err != nil {
		return explainSFTP(err)
	}
	// SFTP has no error for a full disk, only "failure", so ask beforehand.
	if s.has("statvfs") {
		if disk, err := s.client.StatVFS(path.Dir(name)); err == nil {
			if err := checkRoom(len(data), disk.Bavail*disk.Frsize, disk.Blocks*disk.Frsize); err != nil {
				return err
			}
		}
	}
	temporary := temporaryBeside(name)
	f, err := s.client.OpenFile(temporary, os.O_WRONLY|os.O_CREATE|os.O_EXCL)
	if err != nil {
		return explainSFTP(err)
	}
	_ = f.Chmod(0o600) // not every server has modes, and the content is encrypted
	if _, err = f.Write(data); err == nil && s.has("fsync") {
		err = f.Sync()
	}
	var status *sftp.StatusError
	if err = errors.Join(err, f.Close()); errors.As(err, &status) && status.FxCode() == sftp.ErrSSHFxFailure {
		err = fmt.Errorf("%w, which is all that SFTP says when %w", status, ErrFull)
	}
	if err == nil {
		err = publish(temporary, name)
	}
	if err != nil {
		_ = s.client.Remove(temporary)
		return explainSFTP(err)
	}
	return s.syncDir(path.Dir(name))
}

func (s *sftpServer) makeDir(dir string) error {
	if _, err := s.client.Stat(dir); !errors.Is(err, fs.ErrNotExist) || dir == path.Dir(dir) {
		return err
	}
	if err := s.makeDir(path.Dir(dir)); err != nil {
		return err
	}
	if err := s.client.MkdirAll(dir); err != nil {
		return err
	}
	return s.syncDir(path.Dir(dir))
}

// syncDir makes the names in a directory durable where the server can:
// OpenSSH opens a directory like a file, and others refuse to.
func (s *sftpServer) syncDir(dir string) error {
	if !s.has("fsync") {
		return nil
	}
	f, err := s.client.Open(dir)
	if err == nil {
		err = errors.Join(f.Sync(), f.Close())
	}
	if status := new(sftp.StatusError); errors.As(err, &status) || errors.Is(err, fs.ErrPermission) || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func (s *sftpServer) ReadAt(_ context.Context, name string, buf []byte, offset int64) error {
	f, err := s.client.Open(s.begin(name, len(buf)))
	if err != nil {
		return explainSFTP(err)
	}
	n, err := f.ReadAt(buf, offset)
	// A connection that broke can look like the end of the file, but then it cannot be closed.
	if closeErr := f.Close(); closeErr != nil || n == len(buf) {
		return closeErr
	}
	if errors.Is(err, io.EOF) {
		return ErrShort
	}
	return explainSFTP(err)
}

func (s *sftpServer) List(ctx context.Context, dir string) ([]Entry, error) {
	infos, err := s.client.ReadDirContext(ctx, s.begin(dir, 0))
	if err != nil && (len(infos) > 0 || !errors.Is(err, fs.ErrNotExist)) {
		return nil, explainSFTP(err)
	}
	// The library takes a connection that broke for the end of the listing.
	if _, err := s.client.Getwd(); err != nil {
		return nil, err
	}
	return entriesOf(infos)
}

func (s *sftpServer) Remove(_ context.Context, name string) error {
	name = s.begin(name, 0)
	if err := s.client.Remove(name); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return explainSFTP(err)
	}
	return s.syncDir(path.Dir(name))
}

func (s *sftpServer) Close() error {
	err := s.conn.Close()
	_ = s.client.Close() // waits for its goroutine
	return err
}
