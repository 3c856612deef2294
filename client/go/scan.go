package quoit

import (
	"context"
	"net/url"
	"strconv"
)

// A Range selects records of a bucket. The zero value selects all.
type Range struct {
	// Key selects the records of one key. Prefix, Start and End then apply to its sort keys.
	Key    string
	Prefix string
	Start  string // inclusive
	End    string // exclusive

	KeysOnly bool
	// Reverse is only for scans, and needs a Key or a range bucket. Only those have an order.
	Reverse bool
	// PageSize is the most records in a page of a scan. The default is 100.
	PageSize int
}

func (r Range) params(c *Client) url.Values {
	params := c.readParams()
	params.Set("encoding", "base64url")
	for name, bound := range map[string]string{"key": r.Key, "prefix": r.Prefix, "start": r.Start, "end": r.End} {
		if bound != "" {
			params.Set(name, inURL(bound))
		}
	}
	for name, isSet := range map[string]bool{"keys_only": r.KeysOnly, "reverse": r.Reverse} {
		if isSet {
			params.Set(name, "true")
		}
	}
	if r.PageSize != 0 {
		params.Set("limit", strconv.Itoa(r.PageSize))
	}
	return params
}

// ScanPage returns one page of records, and the token of the next page, which is "" after the last.
// The first page has the token "". A token works in any process, and does not expire.
func (b *Bucket) ScanPage(ctx context.Context, r Range, token string) ([]Record, string, error) {
	var page struct {
		Records []item
		Page    string
	}
	params := r.params(b.client)
	params.Set("page", token)
	if err := b.client.call(ctx, request{method: "GET", path: b.path("/keys"), params: params}, &page); err != nil {
		return nil, "", err
	}
	records := make([]Record, len(page.Records))
	for i, item := range page.Records {
		records[i] = item.record()
	}
	return records, page.Page, nil
}

// Scan iterates over the records of all pages. It is no snapshot: a record that changes meanwhile
// may be missed.
func (b *Bucket) Scan(ctx context.Context, r Range) *Iterator[Record] {
	return &Iterator[Record]{fetch: func(token string) ([]Record, string, error) {
		return b.ScanPage(ctx, r, token)
	}}
}

// An Iterator fetches pages as they are needed. It need not be closed.
type Iterator[T any] struct {
	fetch   func(token string) ([]T, string, error)
	page    []T
	token   string
	started bool
	value   T
	err     error
}

// Next advances to the next value. It reports false at the end, and after an error.
func (it *Iterator[T]) Next() bool {
	for len(it.page) == 0 {
		if it.err != nil || it.started && it.token == "" {
			return false
		}
		it.started = true
		it.page, it.token, it.err = it.fetch(it.token)
	}
	it.value, it.page = it.page[0], it.page[1:]
	return true
}

// Value returns the value that Next has advanced to.
func (it *Iterator[T]) Value() T { return it.value }

// Err returns the error that has ended the iteration, or nil.
func (it *Iterator[T]) Err() error { return it.err }
