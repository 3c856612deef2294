package quoit

// This file has the retry rules. Once an attempt of a write may have taken effect, the call is in
// doubt. A later refusal then speaks only for its own attempt, so it is passed on only after the
// idempotency key has been cancelled.

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"math/rand"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strconv"
	"sync/atomic"
	"time"
)

const (
	firstPause = 5 * time.Millisecond
	maxPause   = time.Second
)

type request struct {
	method, path string
	params       url.Values
	body         any
	key          string // the idempotency key

	named      bool // the caller has chosen the key, so an earlier call may have used it
	writes     bool
	repeatable bool // a write that may take effect twice
	slow       bool // AttemptTimeout does not apply
	stream     bool // the caller reads and closes reply.stream

	onDoubt func() // called when an attempt of a write may have taken effect
}

type reply struct {
	header http.Header
	body   []byte
	stream io.ReadCloser
}

// A failure ends one attempt.
type failure struct {
	*Error
	lost  bool          // the request may have been carried out
	after time.Duration // Retry-After
}

// bounded gives ctx the client's timeout, unless it has a deadline.
func (c *Client) bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, c.config.Timeout)
}

// call sends a request, and decodes its reply into result.
func (c *Client) call(ctx context.Context, req request, result any) error {
	ctx, cancel := c.bounded(ctx)
	defer cancel()
	res, err := c.send(ctx, req)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(res.body, result); err != nil {
		e := newError(http.StatusBadGateway, "BAD_REPLY", "invalid response from the gateway: "+err.Error(), err)
		if req.writes {
			return unknown(e, req.key)
		}
		return e
	}
	return nil
}

// send sends a request, and returns its reply.
func (c *Client) send(ctx context.Context, req request) (res *reply, err error) {
	body, err := marshal(req.body)
	if err != nil {
		return nil, badRequest(err)
	}
	err = c.retry(ctx, req, func(gateway string) (f *failure) {
		res, f = c.attempt(ctx, gateway, req, body)
		return f
	})
	return res, err
}

// retry runs attempt until it succeeds, the request may not be sent again, or ctx ends.
func (c *Client) retry(ctx context.Context, req request, attempt func(gateway string) *failure) error {
	var inDoubt, committed bool
	for n := 0; ; n++ {
		gateway := c.current.Load()
		f := attempt(c.config.Gateways[gateway])
		if f == nil {
			return nil
		}
		if inDoubt = inDoubt || f.lost && req.writes; inDoubt && req.onDoubt != nil {
			req.onDoubt()
		}
		temporary := f.lost || f.Is(ErrUnavailable)
		if temporary && f.Status != http.StatusTooManyRequests && !errors.Is(ctx.Err(), context.Canceled) {
			c.failOver(gateway)
		}
		if temporary && (!inDoubt || req.canRepeat()) && pause(ctx, n, f.after) {
			continue
		}
		last := f.endedBy(ctx)
		switch {
		case committed:
			return resultLost()
		case temporary && (inDoubt || req.named), inDoubt && req.key == "":
			return unknown(last, req.key)
		case !inDoubt || f.Is(ErrKeyReused):
			return last
		}
		var err error
		if committed, err = c.Resolve(ctx, req.key); err != nil {
			return unknown(last, req.key)
		} else if !committed {
			return last
		}
	}
}

// failOver moves on from a gateway, unless another call has done so.
func (c *Client) failOver(from uint32) {
	c.current.CompareAndSwap(from, (from+1)%uint32(len(c.config.Gateways)))
}

// endedBy returns the error, with that of ctx as its cause if there is one.
func (f *failure) endedBy(ctx context.Context) *Error {
	if ctx.Err() != nil {
		f.cause = ctx.Err()
	}
	return f.Error
}

func (r request) canRepeat() bool {
	return !r.writes || r.repeatable || r.key != ""
}

// pause waits before the retry that follows attempt n. It reports false if ctx ends first.
func pause(ctx context.Context, n int, atLeast time.Duration) bool {
	limit := maxPause
	if n < 8 {
		limit = firstPause << n
	}
	wait := atLeast + time.Duration(rand.Int63n(int64(limit)))
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < atLeast {
		return false
	}
	timer := time.NewTimer(wait)
	defer timer.Stop()
	select {
	case <-timer.C:
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}

func (c *Client) attempt(ctx context.Context, gateway string, req request, body []byte) (*reply, *failure) {
	if req.canRepeat() && !req.slow && !req.stream {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.config.AttemptTimeout)
		defer cancel()
	}
	var connected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	})
	r, err := http.NewRequestWithContext(ctx, req.method, gateway+req.path+"?"+req.params.Encode(), bytes.NewReader(body))
	if err != nil {
		return nil, &failure{Error: badRequest(err)}
	}
	if len(body) > 0 {
		r.Header.Set("Content-Type", "application/json")
	}
	if c.authorization != "" {
		r.Header.Set("Authorization", c.authorization)
	}
	if req.key != "" {
		// Under its canonical name, net/http would resend the request without telling us.
		r.Header["idempotency-key"] = []string{req.key}
	}
	res, err := c.transport.RoundTrip(r)
	if err != nil {
		return nil, networkFailure(gateway, err, connected.Load())
	}
	if res.StatusCode == http.StatusOK && req.stream {
		return &reply{stream: res.Body}, nil
	}
	defer res.Body.Close()
	data, err := io.ReadAll(res.Body)
	if err != nil {
		return nil, networkFailure(gateway, err, true)
	}
	if res.StatusCode != http.StatusOK {
		return nil, failureOf(res, data)
	}
	return &reply{header: res.Header, body: data}, nil
}

func networkFailure(gateway string, err error, connected bool) *failure {
	detail := gateway + ": " + err.Error()
	if errors.As(err, new(x509.UnknownAuthorityError)) || errors.As(err, new(x509.HostnameError)) ||
		errors.As(err, new(x509.CertificateInvalidError)) {
		return &failure{Error: newError(0, "TLS", detail, err)}
	}
	return &failure{Error: newError(http.StatusServiceUnavailable, "UNREACHABLE", detail, err), lost: connected}
}

// failureOf trusts a 5xx to have written nothing only if it is the gateway's, and no proxy's.
func failureOf(res *http.Response, body []byte) *failure {
	e := newError(res.StatusCode, "", "", nil)
	ours := res.Header.Get("Content-Type") == "application/problem+json" && json.Unmarshal(body, e) == nil
	seconds, _ := strconv.Atoi(res.Header.Get("Retry-After"))
	f := &failure{Error: e, after: time.Duration(seconds) * time.Second}
	if !ours {
		f.Error = newError(res.StatusCode, "HTTP", "unexpected HTTP status "+res.Status, nil)
	}
	if res.StatusCode == http.StatusGatewayTimeout || !ours && res.StatusCode >= 500 {
		f.Error = newError(http.StatusServiceUnavailable, "UNAVAILABLE", f.Detail, nil)
		f.lost = true
	}
	return f
}

// Resolve reports whether the write with this idempotency key has taken effect. If not, it never
// will, and the key cannot be used again. It works for 24 hours after the write, for the same user.
func (c *Client) Resolve(ctx context.Context, idempotencyKey string) (bool, error) {
	var result struct{ Outcome string }
	err := c.call(ctx, request{method: "POST", path: "/cancel", body: struct{}{}, key: idempotencyKey, named: true}, &result)
	return result.Outcome == "done", err
}
