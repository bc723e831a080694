package target

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/lifecycle"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"holon/node/internal/lib/progress"
)

// maxXML bounds an answer of an S3 server that is not a file's content.
const maxXML = 8 << 20

type bucket struct {
	core         *minio.Core
	transport    *http.Transport
	name, prefix string
	region       string
	conn         atomic.Pointer[net.Conn] // the newest, which carries the one request at a time
}

func (b *bucket) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: connectTimeout}).DialContext(ctx, network, address)
	if err == nil {
		b.conn.Store(&conn)
	}
	return conn, err
}

// Moved implements progress.Counter.
func (b *bucket) Moved() uint64 {
	conn := b.conn.Load()
	if conn == nil {
		return 0
	}
	return progress.Moved(*conn)
}

func s3Connector(u URL, c Credentials) (connector, error) {
	if c.AccessKeyID == "" || c.SecretAccessKey == "" {
		return nil, errors.New("S3 needs an access key ID and a secret access key")
	}
	if err := s3utils.CheckValidBucketName(u.Bucket); err != nil {
		return nil, err
	}
	var authorities *x509.CertPool
	if c.CACert != "" {
		if authorities = x509.NewCertPool(); !authorities.AppendCertsFromPEM([]byte(c.CACert)) {
			return nil, errors.New("the CA certificate is not in PEM format")
		}
	}
	return func(context.Context) (Target, error) {
		b := &bucket{name: u.Bucket, prefix: u.Path, region: c.Region}
		b.transport = &http.Transport{
			Proxy:               http.ProxyFromEnvironment,
			DialContext:         b.dial,
			TLSClientConfig:     &tls.Config{RootCAs: authorities},
			TLSHandshakeTimeout: connectTimeout,
			IdleConnTimeout:     requestTimeout,
			DisableCompression:  true,
		}
		core, err := minio.NewCore(u.Host, &minio.Options{
			Creds:  credentials.NewStaticV4(c.AccessKeyID, c.SecretAccessKey, ""),
			Secure: !u.HTTP, Region: c.Region, Transport: boundedAnswers{b.transport}, MaxRetries: 1,
		})
		if err != nil {
			return nil, fmt.Errorf("%w: %v", ErrRefused, err)
		}
		b.core = core
		return b, nil
	}, nil
}

// boundedAnswers cuts off a server that would fill the memory with XML.
type boundedAnswers struct{ http.RoundTripper }

func (b boundedAnswers) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := b.RoundTripper.RoundTrip(req)
	if err == nil && (req.Header.Get("Range") == "" || resp.StatusCode >= 300) {
		resp.Body = http.MaxBytesReader(nil, resp.Body, maxXML)
	}
	return resp, err
}

func (b *bucket) key(name string) string { return path.Join(b.prefix, name) }

// explainS3 sorts the errors of S3 servers into those of this package.
func explainS3(err error) error {
	var (
		answer      minio.ErrorResponse
		certificate *tls.CertificateVerificationError
	)
	switch {
	case errors.As(err, &certificate):
		return fmt.Errorf("%w: %v; if the server has an authority of its own, give its CA certificate", ErrRefused, certificate)
	case errors.Is(err, http.ErrSchemeMismatch), errors.As(err, &tls.RecordHeaderError{}):
		return fmt.Errorf("%w: the server does not speak TLS; if that is meant, write s3:http://", ErrRefused)
	case !errors.As(err, &answer):
		return err
	}
	said := fmt.Sprintf("the server answers %d %.60q, %.200q", answer.StatusCode, answer.Code, answer.Message)
	words := strings.ToLower(answer.Code + " " + answer.Message)
	switch status := answer.StatusCode; {
	case answer.Code == minio.NoSuchKey, answer.Code == minio.NoSuchBucket:
		return fs.ErrNotExist
	case status == http.StatusRequestedRangeNotSatisfiable:
		return ErrShort
	case status == http.StatusInsufficientStorage, strings.Contains(words, "storagefull"), strings.Contains(words, "storage cap"),
		strings.Contains(words, "quota") && status != http.StatusTooManyRequests:
		return fmt.Errorf("%s: %w", said, ErrFull)
	case answer.Code == "RequestTimeTooSkewed":
		return fmt.Errorf("%w: %s; set this node's clock", ErrRefused, said)
	case status == http.StatusUnauthorized, status == http.StatusForbidden:
		return fmt.Errorf("%w: %s; check the access key, and that it may list, read, write and delete in the bucket", ErrRefused, said)
	case status >= 500, status == http.StatusTooManyRequests, status == http.StatusRequestTimeout, status == http.StatusConflict,
		answer.Code == "RequestTimeout", answer.Code == "BadDigest", answer.Code == "IncompleteBody":
		return errors.New(said)
	}
	return fmt.Errorf("%w: %s; check the URL and the region", ErrRefused, said)
}

func (b *bucket) Put(ctx context.Context, name string, data []byte) error {
	return explainS3(b.put(ctx, name, data, minio.PutObjectOptions{}))
}

// put makes the bucket if there is none, as restic does.
func (b *bucket) put(ctx context.Context, name string, data []byte, opts minio.PutObjectOptions) error {
	// The server checks the signed MD5. The other way, a signature for each
	// part of the stream, is not understood everywhere.
	sum := md5.Sum(data)
	opts.DisableContentSha256 = true
	put := func() error {
		_, err := b.core.PutObject(ctx, b.name, b.key(name), bytes.NewReader(data), int64(len(data)), base64.StdEncoding.EncodeToString(sum[:]), "", opts)
		return err
	}
	if err := put(); minio.ToErrorResponse(err).Code != minio.NoSuchBucket {
		return err
	}
	err := b.core.MakeBucket(ctx, b.name, minio.MakeBucketOptions{Region: b.region})
	if err != nil && minio.ToErrorResponse(err).Code != minio.BucketAlreadyOwnedByYou {
		return fmt.Errorf("%w: there is no bucket %s, and making it failed: %v; make it, or check its name", ErrRefused, b.name, err)
	}
	return put()
}

func (b *bucket) Create(ctx context.Context, name string, data []byte) error {
	// Look first, since some servers ignore the condition and others refuse it.
	_, err := b.core.StatObject(ctx, b.name, b.key(name), minio.StatObjectOptions{})
	if err = explainS3(err); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	var opts minio.PutObjectOptions
	opts.SetMatchETagExcept("*")
	err = b.put(ctx, name, data, opts)
	switch minio.ToErrorResponse(err).StatusCode {
	case http.StatusPreconditionFailed:
		return nil
	case http.StatusNotImplemented, http.StatusBadRequest:
		return b.Put(ctx, name, data)
	}
	return explainS3(err)
}

func (b *bucket) ReadAt(ctx context.Context, name string, buf []byte, offset int64) error {
	if len(buf) == 0 { // there is no empty range
		_, err := b.core.StatObject(ctx, b.name, b.key(name), minio.StatObjectOptions{})
		return explainS3(err)
	}
	var opts minio.GetObjectOptions
	if err := opts.SetRange(offset, offset+int64(len(buf))-1); err != nil {
		return err
	}
	body, info, header, err := b.core.GetObject(ctx, b.name, b.key(name), opts)
	if err != nil {
		return explainS3(err)
	}
	defer body.Close()
	if offset > 0 && header.Get("Content-Range") == "" {
		return fmt.Errorf("%w: the server, or a proxy before it, ignores the Range header", ErrRefused)
	}
	if info.Size >= 0 && info.Size < int64(len(buf)) {
		return ErrShort
	}
	_, err = io.ReadFull(body, buf)
	return err
}

func (b *bucket) List(ctx context.Context, dir string) ([]Entry, error) {
	prefix := strings.TrimPrefix(b.key(dir)+"/", "/")
	var entries []Entry
	for o := range b.core.ListObjectsIter(ctx, b.name, minio.ListObjectsOptions{Prefix: prefix}) {
		if err := explainS3(o.Err); errors.Is(err, fs.ErrNotExist) && len(entries) == 0 {
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		if len(entries) == maxEntries || len(o.Key) > maxName {
			return nil, errTooMany
		}
		if name, isDir := strings.CutSuffix(strings.TrimPrefix(o.Key, prefix), "/"); name != "" {
			entries = append(entries, Entry{Name: name, Dir: isDir, Size: o.Size, Time: o.LastModified})
		}
	}
	// The library ends a listing without a word when ctx ends. Half a list of
	// snapshots would make a prune delete what the other half needs.
	return entries, context.Cause(ctx)
}

func (b *bucket) Remove(ctx context.Context, name string) error {
	err := explainS3(b.core.RemoveObject(ctx, b.name, b.key(name), minio.RemoveObjectOptions{}))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// hoards asks for what a key may not be allowed to see, and many a server does not know. No answer counts as no.
func (b *bucket) hoards(ctx context.Context) bool {
	if versioning, err := b.core.GetBucketVersioning(ctx, b.name); err != nil || !versioning.Enabled() {
		return false
	}
	rules, err := b.core.GetBucketLifecycle(ctx, b.name)
	return err != nil || !slices.ContainsFunc(rules.Rules, func(r lifecycle.Rule) bool {
		covers := strings.HasPrefix(b.prefix+"/", cmp.Or(r.RuleFilter.Prefix, r.RuleFilter.And.Prefix, r.Prefix)) &&
			r.RuleFilter.Tag.IsEmpty() && len(r.RuleFilter.And.Tags) == 0
		return r.Status == "Enabled" && covers && !r.NoncurrentVersionExpiration.IsDaysNull()
	})
}

// Hoards reports whether a target is known to keep what is removed from it for ever: a bucket with versioning, and no rule
// that expires old versions.
func Hoards(ctx context.Context, t Target) (hoards bool) {
	if r, ok := t.(*retrying); ok {
		_, _ = r.try(ctx, connectTimeout, func(ctx context.Context, conn Target) error { // no answer counts as no
			b, ok := conn.(*bucket)
			hoards = ok && b.hoards(ctx)
			return nil
		})
	}
	return hoards
}

// Close has no request to end: each ends with its context.
func (b *bucket) Close() error {
	b.transport.CloseIdleConnections()
	return nil
}
