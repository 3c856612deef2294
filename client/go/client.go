// Package quoit is a client of quoit's HTTP gateway.
//
// A [Client] retries by itself wherever that is safe, and fails over between gateways, so a program
// needs no retry loop. A failed write matches exactly one of these errors:
//
//   - [ErrRefused]: nothing was written.
//   - [ErrOutcomeUnknown]: the write may have taken effect.
//   - [ErrResultLost]: it has taken effect, but the value that it should return is gone.
//
// A write to a strong bucket is sent with an idempotency key, so that it takes effect once however
// often it is retried. That needs gateways with --idempotency-bucket, and a user who may use that
// bucket. Otherwise, and in other buckets, a write whose reply is lost is not retried.
//
// Values are stored as JSON, by the rules of [encoding/json]. A []byte is stored as it is.
package quoit

import (
	"crypto/tls"
	"encoding/base64"
	"errors"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Config holds the settings of a [Client]. The zero value is usable.
type Config struct {
	// Gateways are URLs such as "https://db1:7480". The client uses one until it fails. The default
	// is the comma-separated list in QUOIT_GATEWAY, or else "http://127.0.0.1:7480".
	Gateways []string

	// User and Password log in as a user of the cluster. Token is the gateway's bearer token.
	User, Password, Token string

	// TLS is for https gateways. If it is nil, the system's CAs are trusted.
	TLS *tls.Config

	// Consistency is "one", "quorum" or "all". Transactions always use quorum, which is the default.
	Consistency string

	// Timeout limits a call with all its retries, if its context has no deadline. The default is 30s.
	Timeout time.Duration

	// AttemptTimeout is how long a gateway may be silent before the call moves to the next one. It
	// does not apply to SQL, nor to a write that cannot be retried. The default is 10s.
	AttemptTimeout time.Duration
}

// A Client is safe for concurrent use. Create one, and share it.
type Client struct {
	config        Config
	authorization string
	transport     *http.Transport
	current       atomic.Uint32 // index of the gateway in use
	keyless       sync.Map      // bucket name -> time until which its writes get no idempotency key
}

const (
	idleConnections = 64               // for each gateway
	idleTimeout     = 60 * time.Second // the gateway closes a connection after 75s
)

// New returns a client. It does not connect yet.
func New(config Config) (*Client, error) {
	gateways := config.Gateways
	if len(gateways) == 0 {
		gateways = strings.Split(orDefault(os.Getenv("QUOIT_GATEWAY"), "http://127.0.0.1:7480"), ",")
	}
	config.Gateways = nil
	for _, gateway := range gateways {
		u, err := url.Parse(strings.TrimSpace(gateway))
		if err != nil || u.Host == "" || u.User != nil || u.Scheme != "http" && u.Scheme != "https" {
			return nil, errors.New("quoit: a gateway must be a URL like http://127.0.0.1:7480, without a login")
		}
		config.Gateways = append(config.Gateways, strings.TrimSuffix(u.String(), "/")+"/v1")
	}
	config.Timeout = orDefault(config.Timeout, 30*time.Second)
	config.AttemptTimeout = orDefault(config.AttemptTimeout, 10*time.Second)

	c := &Client{config: config, transport: &http.Transport{
		TLSClientConfig:     config.TLS,
		TLSHandshakeTimeout: config.AttemptTimeout,
		DialContext:         (&net.Dialer{Timeout: config.AttemptTimeout}).DialContext,
		MaxIdleConnsPerHost: idleConnections,
		IdleConnTimeout:     idleTimeout,
	}}
	switch {
	case config.User != "" && config.Token != "":
		return nil, errors.New("quoit: give a user or a token, not both")
	case config.User != "":
		login := config.User + ":" + config.Password
		c.authorization = "Basic " + base64.StdEncoding.EncodeToString([]byte(login))
	case config.Token != "":
		c.authorization = "Bearer " + config.Token
	}
	return c, nil
}

// Close closes the idle connections. Calls in progress go on.
func (c *Client) Close() {
	c.transport.CloseIdleConnections()
}

// readParams returns the query parameters of a request that is no transaction.
func (c *Client) readParams() url.Values {
	params := url.Values{}
	if c.config.Consistency != "" {
		params.Set("consistency", c.config.Consistency)
	}
	return params
}

func orDefault[T comparable](value, fallback T) T {
	var zero T
	if value == zero {
		return fallback
	}
	return value
}
