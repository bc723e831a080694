package target

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"path"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Kind is the scheme of a URL.
type Kind string

const (
	KindDir  Kind = "dir"
	KindS3   Kind = "s3"
	KindSFTP Kind = "sftp"
)

// A URL says where a target is. It holds no secret.
type URL struct {
	Kind   Kind
	Node   string // dir
	Host   string // s3 and sftp, with the port if one was given
	User   string // sftp
	Bucket string // s3
	HTTP   bool   // s3 without TLS
	// Path is absolute for dir, and a prefix within the bucket for s3. For
	// sftp it is absolute, or relative to the user's home.
	Path string
}

var errSecretInURL = errors.New("a URL must not hold a password or key, since everybody may see it; give the credentials separately")

// Parse reads a URL as restic spells it, or dir:NODE:PATH. Its errors do not
// repeat s, which could hold a password.
func Parse(s string) (URL, error) {
	if len(s) > maxName || !utf8.ValidString(s) || strings.ContainsFunc(s, unicode.IsControl) {
		return URL{}, fmt.Errorf("a target's URL is text of at most %d bytes, without control characters", maxName)
	}
	switch kind, rest, _ := strings.Cut(s, ":"); Kind(kind) {
	case KindDir:
		return parseDir(rest)
	case KindS3:
		return parseS3(rest)
	case KindSFTP:
		return parseSFTP(rest)
	}
	return URL{}, errors.New("a target is dir:NODE:/PATH, s3:https://HOST/BUCKET or sftp:USER@HOST:PATH")
}

func parseDir(s string) (URL, error) {
	node, dir, _ := strings.Cut(s, ":")
	if node == "" || strings.Contains(node, "/") || !path.IsAbs(dir) || path.Clean(dir) == "/" {
		return URL{}, errors.New("a directory is written dir:NODE:/PATH, such as dir:nas:/srv/backups")
	}
	return URL{Kind: KindDir, Node: node, Path: path.Clean(dir)}, nil
}

func parseS3(s string) (URL, error) {
	u := URL{Kind: KindS3}
	s, u.HTTP = strings.CutPrefix(s, "http://")
	if !u.HTTP {
		s = strings.TrimPrefix(strings.TrimPrefix(s, "https://"), "//")
	}
	if strings.Contains(s, "@") {
		return URL{}, errSecretInURL
	}
	u.Host, s, _ = strings.Cut(s, "/")
	u.Bucket, s, _ = strings.Cut(s, "/")
	u.Path = strings.TrimPrefix(path.Clean("/"+s), "/")
	if !validHost(u.Host) || u.Bucket == "" || strings.ContainsAny(u.Bucket+u.Path, "?#%") {
		return URL{}, errors.New("a bucket is written s3:https://HOST/BUCKET or s3:https://HOST/BUCKET/PREFIX, without ?, # or %")
	}
	return u, nil
}

func parseSFTP(s string) (URL, error) {
	u := URL{Kind: KindSFTP}
	if strings.HasPrefix(s, "//") {
		parsed, err := url.Parse(s)
		if err == nil && !strings.ContainsAny(s, "?#") {
			if _, has := parsed.User.Password(); has {
				return URL{}, errSecretInURL
			}
			u.User, u.Host, u.Path = parsed.User.Username(), parsed.Host, strings.TrimPrefix(parsed.Path, "/")
		}
	} else {
		var login string
		login, u.Path, _ = strings.Cut(s, ":")
		if at := strings.LastIndex(login, "@"); at >= 0 {
			u.User, u.Host = login[:at], login[at+1:]
		}
	}
	text := u.User + u.Path
	if u.User == "" || !validHost(u.Host) || u.Path == "" || !utf8.ValidString(text) || strings.ContainsFunc(text, unicode.IsControl) {
		return URL{}, errors.New("an SFTP server is written sftp:USER@HOST:PATH, or with a port sftp://USER@HOST:PORT//ABSOLUTE/PATH")
	}
	if u.Path = path.Clean(u.Path); strings.HasPrefix(u.Path, "~") {
		return URL{}, errors.New("SFTP does not know ~; a path without a leading slash is in the user's home")
	}
	return u, nil
}

// validHost accepts a name or an address, with or without a port.
func validHost(host string) bool {
	u, err := url.Parse("//" + host)
	if err != nil || u.Host != host || u.Hostname() == "" || strings.HasSuffix(host, ":") {
		return false
	}
	port, err := strconv.ParseUint(u.Port(), 10, 16)
	return u.Port() == "" || err == nil && port > 0
}

// sshAddress is the host with its port.
func (u URL) sshAddress() string {
	if _, _, err := net.SplitHostPort(u.Host); err == nil {
		return u.Host
	}
	return u.Host + ":22"
}

// String returns the URL as Parse reads it and, for s3 and sftp, as restic does.
func (u URL) String() string {
	switch {
	case u.Kind == KindDir:
		return "dir:" + u.Node + ":" + u.Path
	case u.Kind == KindS3 && u.HTTP:
		return strings.TrimSuffix("s3:http://"+u.Host+"/"+u.Bucket+"/"+u.Path, "/")
	case u.Kind == KindS3:
		return strings.TrimSuffix("s3:https://"+u.Host+"/"+u.Bucket+"/"+u.Path, "/")
	case strings.ContainsAny(u.User+u.Host, ":/"):
		return (&url.URL{Scheme: "sftp", User: url.User(u.User), Host: u.Host, Path: "/" + u.Path}).String()
	}
	return "sftp:" + u.User + "@" + u.Host + ":" + u.Path
}
