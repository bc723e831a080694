package client

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptrace"
	"slices"
	"strings"
	"sync"
	"time"

	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
)

const (
	// The current context is asked alone for this long. A machine that accepts the connection is probably just busy,
	// and gets more time than one that is silent.
	connectHeadStart = time.Second
	answerHeadStart  = 5 * time.Second
	// nextMemberEvery spaces the attempts on the other members. A refusal starts the next one at once.
	nextMemberEvery = 200 * time.Millisecond
	// namedMembersMax bounds the members that an error lists.
	namedMembersMax = 8
)

// members are the other nodes that a client may ask if its own does not answer.
//
// The choice is made once, with a request that changes nothing, before the command's first request. So a write is never
// sent twice, and all that a command reads and writes is in one node's view.
type members struct {
	others []string // contexts
	open   func(context string) (*Client, error)
	note   func(string)

	mu     sync.Mutex
	chosen bool
}

// otherMembers finds the cluster's other nodes in the kubeconfig, one context per server. A server belongs to the same cluster
// if it uses the same CA as the current context.
func otherMembers(config *clientcmdapi.Config, current string) (others []string) {
	own := config.Clusters[config.Contexts[current].Cluster]
	if own == nil || own.InsecureSkipTLSVerify || len(own.CertificateAuthorityData) == 0 && own.CertificateAuthority == "" {
		return nil
	}
	servers := []string{own.Server}
	for _, name := range slices.Sorted(maps.Keys(config.Contexts)) {
		c := config.Clusters[config.Contexts[name].Cluster]
		if c != nil && !c.InsecureSkipTLSVerify && strings.HasPrefix(c.Server, "https://") && !slices.Contains(servers, c.Server) &&
			bytes.Equal(c.CertificateAuthorityData, own.CertificateAuthorityData) && c.CertificateAuthority == own.CertificateAuthority {
			servers, others = append(servers, c.Server), append(others, name)
		}
	}
	return others
}

// Stay keeps the client with the node of its context, for commands that are about the node they ask.
// Call it before the first request.
func (c *Client) Stay() { c.members = nil }

// choose points the client at a member that answers.
func (c *Client) choose(ctx context.Context) error {
	m := c.members
	if m == nil {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.chosen {
		return nil
	}
	found, failure := m.race(ctx, c)
	switch {
	case found == nil && errors.Is(ctx.Err(), context.Canceled):
		return context.Canceled
	case found == nil:
		named := strings.Join(m.others[:min(len(m.others), namedMembersMax)], ", ")
		if more := len(m.others) - namedMembersMax; more > 0 {
			named += fmt.Sprintf(" and %d more", more)
		}
		return fmt.Errorf("%s; the kubeconfig's other members did not answer either (%s): %w", ErrorText(c.Explain(failure)), named, ErrUnreachable)
	case found != c:
		m.note(fmt.Sprintf("%s does not answer; this is the view of %s", c.Server, found.Server))
		c.http, c.base, c.config, c.Server, c.Context = found.http, found.base, found.config, found.Server, found.Context
	}
	m.chosen = true
	return nil
}

// race returns the first member that answers, or nil and the failure of the client's own node.
func (m *members) race(ctx context.Context, own *Client) (found *Client, failure error) {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := WithTimeout(ctx, own.Timeout)
	defer cancel()
	type result struct {
		client *Client
		err    error
	}
	results, connected := make(chan result, 1+len(m.others)), make(chan struct{}, 1)
	running.Go(func() {
		trace := &httptrace.ClientTrace{ConnectDone: func(_, _ string, err error) {
			if err == nil {
				select {
				case connected <- struct{}{}:
				default:
				}
			}
		}}
		results <- result{own, own.ping(httptrace.WithClientTrace(ctx, trace))}
	})
	headStart := func(d time.Duration) time.Duration { return min(d, cmp.Or(own.Timeout/2, d)) }
	next := time.NewTimer(headStart(connectHeadStart))
	defer next.Stop()
	for started, ended := 0, 0; ended <= len(m.others); {
		select {
		case <-connected:
			if started == 0 && failure == nil {
				next.Reset(headStart(answerHeadStart))
			}
		case r := <-results:
			if r.err == nil {
				return r.client, nil
			}
			if ended++; r.client == own {
				failure = cmp.Or(ctx.Err(), r.err)
			}
			next.Reset(0)
		case <-next.C:
			if started == len(m.others) {
				continue
			}
			name := m.others[started]
			started++
			running.Go(func() {
				other, err := m.open(name)
				if err == nil {
					err = other.ping(ctx)
				}
				results <- result{other, err}
			})
			next.Reset(nextMemberEvery)
		}
	}
	return nil, failure
}

// ping succeeds on any answer: a node that rejects the credential is up, and will say so again. The connection stays
// open for the command's own requests.
func (c *Client) ping(ctx context.Context) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.base.JoinPath("/version").String(), nil)
	if err != nil {
		return err
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	_, err = io.Copy(io.Discard, io.LimitReader(resp.Body, maxErrorBytes))
	return err
}
