package quoit

import (
	"context"
	"encoding/json"
)

// A Page is the result of a SELECT, up to its LIMIT.
type Page struct {
	Columns []string
	Rows    []Value // each is a JSON object with a member for each column
	// Next is the token of the next page, or "". A page may be short even if there is a next one.
	Next string
	// Truncated is true if more rows may follow the LIMIT, but this query has no further pages.
	Truncated bool
	Warnings  []string
}

// Decode stores the rows in the slice that target points to.
func (p *Page) Decode(target any) error {
	list := Value("[")
	for i, row := range p.Rows {
		if i > 0 {
			list = append(list, ',')
		}
		list = append(list, row...)
	}
	return append(list, ']').Decode(target)
}

// Query runs a SELECT, with one argument for each ? in it, and returns its first page.
func (c *Client) Query(ctx context.Context, sql string, args ...any) (*Page, error) {
	return c.QueryPage(ctx, "", sql, args...)
}

// QueryPage returns the page with this token, which comes from the same query with the same
// arguments. The first page has the token "". Only the last page can be empty.
func (c *Client) QueryPage(ctx context.Context, token, sql string, args ...any) (*Page, error) {
	ctx, cancel := c.bounded(ctx)
	defer cancel()
	for {
		var reply struct {
			Columns, Remarks []string
			Rows             []json.RawMessage
			Page             string
			Truncated        bool
		}
		body := map[string]any{"sql": sql, "params": append([]any{}, args...), "page": token}
		req := request{method: "POST", path: "/query", params: c.readParams(), body: body, slow: true}
		if err := c.call(ctx, req, &reply); err != nil {
			return nil, err
		}
		page := &Page{Columns: reply.Columns, Next: reply.Page, Truncated: reply.Truncated, Warnings: reply.Remarks}
		for _, row := range reply.Rows {
			page.Rows = append(page.Rows, Value(row))
		}
		if len(page.Rows) > 0 || page.Next == "" || page.Next == token {
			return page, nil
		}
		token = page.Next
	}
}

// QueryAll iterates over the rows of all pages of a SELECT, whose LIMIT is then the size of a page.
// If the query has no further pages and reaches its LIMIT, the iteration ends with an error.
func (c *Client) QueryAll(ctx context.Context, sql string, args ...any) *Iterator[Value] {
	return &Iterator[Value]{fetch: func(token string) ([]Value, string, error) {
		page, err := c.QueryPage(ctx, token, sql, args...)
		if err != nil {
			return nil, "", err
		}
		if page.Truncated {
			err = newError(0, "TRUNCATED", "this query cannot be continued after its LIMIT", nil)
		}
		return page.Rows, page.Next, err
	}}
}

// Counts tell what an UPDATE or DELETE has done.
type Counts struct {
	Matched int64
	Changed int64
	Skipped int64 // rows that others have changed meanwhile, so that they no longer match
}

// Execute runs an UPDATE or DELETE. Each row changes atomically, but the statement is no
// transaction, and is not retried once it may have begun.
func (c *Client) Execute(ctx context.Context, sql string, args ...any) (Counts, error) {
	var counts Counts
	body := map[string]any{"sql": sql, "params": append([]any{}, args...)}
	err := c.call(ctx, request{method: "POST", path: "/execute", params: c.readParams(), body: body, writes: true}, &counts)
	return counts, err
}
