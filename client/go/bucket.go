package quoit

import (
	"context"
	"encoding/base64"
	"errors"
	"net/url"
	"strconv"
	"strings"
)

// A Bucket is a named key space. It is safe for concurrent use.
type Bucket struct {
	client *Client
	name   string
}

// Bucket returns the bucket with this name. It does not check that the bucket exists.
func (c *Client) Bucket(name string) *Bucket {
	return &Bucket{c, name}
}

func (b *Bucket) path(rest string) string {
	return "/buckets/" + url.PathEscape(b.name) + rest
}

// inURL encodes a key so that no proxy changes it.
func inURL(key string) string {
	return base64.RawURLEncoding.EncodeToString([]byte(key))
}

// Get reads a key, and decodes its value into target unless that is nil. If the key is missing,
// the error matches [ErrNotFound]. Its only option is [SortKey].
func (b *Bucket) Get(ctx context.Context, key string, target any, options ...Option) (Record, error) {
	record, err := b.get(ctx, b.GetOp(key, options...), b.client.readParams())
	if err == nil && target != nil {
		err = record.Decode(target)
	}
	return record, err
}

func (b *Bucket) get(ctx context.Context, op Op, params url.Values) (Record, error) {
	if op.conditional {
		return Record{}, badRequest(errors.New("a get takes a condition only in Commit"))
	}
	params.Set("encoding", "base64url")
	if op.sortKey != "" {
		params.Set("sort", inURL(op.sortKey))
	}
	ctx, cancel := b.client.bounded(ctx)
	defer cancel()
	res, err := b.client.send(ctx, request{method: "GET", path: b.path("/keys/" + inURL(op.key)), params: params})
	if err != nil {
		return Record{}, err
	}
	version := Version(strings.Trim(res.header.Get("ETag"), `W/"`))
	expires, _ := strconv.ParseInt(res.header.Get("Quoit-Expires-Ms"), 10, 64)
	return Record{op.key, op.sortKey, res.body, version, timeOf(expires)}, nil
}

// Put stores a value.
func (b *Bucket) Put(ctx context.Context, key string, value any, options ...Option) (Result, error) {
	return b.client.write(ctx, b.PutOp(key, value, options...))
}

// Delete deletes a key. A missing key is no error.
func (b *Bucket) Delete(ctx context.Context, key string, options ...Option) (Result, error) {
	return b.client.write(ctx, b.DeleteOp(key, options...))
}

// Increment adds to a counter in a strong bucket, and returns the sum. A missing key counts as 0.
func (b *Bucket) Increment(ctx context.Context, key string, by int64, options ...Option) (int64, error) {
	result, err := b.client.write(ctx, b.IncrementOp(key, by, options...))
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(string(result.Value), 10, 64)
}

// Patch changes fields of a JSON value in a strong bucket.
func (b *Bucket) Patch(ctx context.Context, key string, patch Patch, options ...Option) (Result, error) {
	return b.client.write(ctx, b.PatchOp(key, patch, options...))
}

// Expire changes when a key of a strong bucket expires. It needs [TTL], [ExpireAt] or [NoExpiry].
func (b *Bucket) Expire(ctx context.Context, key string, options ...Option) (Result, error) {
	return b.client.write(ctx, b.ExpireOp(key, options...))
}
