package quoit

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"net/http"
	"net/url"
	"time"
)

// keylessFor is how long the client remembers that a bucket's writes can have no idempotency key.
const keylessFor = time.Minute

// write runs one operation.
func (c *Client) write(ctx context.Context, op Op) (Result, error) {
	results, err := c.commit(ctx, []Op{op}, op.idempotency, nil, op.plain)
	if errors.Is(err, ErrConditionFailed) && !op.conditional {
		err = notFound()
	}
	if err != nil {
		return Result{}, err
	}
	return results[0], nil
}

// Commit runs operations on keys of strong buckets as one transaction: if all their conditions
// hold, all take effect at one instant, and otherwise none does. The Item of an [Error] tells which
// has failed. Its only option is [IdempotencyKey].
func (c *Client) Commit(ctx context.Context, ops []Op, options ...Option) ([]Result, error) {
	key := c.Bucket("").op("", "", options).idempotency
	if err := refuseKeys(ops); err != nil {
		return nil, err
	}
	return c.commit(ctx, ops, key, nil, false)
}

func refuseKeys(ops []Op) error {
	for _, op := range ops {
		if op.idempotency != "" {
			return badRequest(errors.New("an idempotency key belongs to a single write, or to Commit as a whole"))
		}
	}
	return nil
}

// commit tries a random idempotency key first, and goes without one where the gateway or the bucket
// takes none. A plain write then needs no transaction.
func (c *Client) commit(ctx context.Context, ops []Op, key string, params url.Values, plain bool) ([]Result, error) {
	ctx, cancel := c.bounded(ctx)
	defer cancel()
	withoutKey := func() ([]Result, error) {
		if !plain {
			return c.transaction(ctx, ops, request{params: params})
		}
		return c.Batch(ctx, ops...)
	}
	if key != "" || !anyWrites(ops) {
		return c.transaction(ctx, ops, request{params: params, key: key, named: anyWrites(ops)})
	}
	if until, ok := c.keyless.Load(ops[0].bucket); ok && time.Now().Before(until.(time.Time)) || plain && ops[0].repeatable {
		return withoutKey()
	}
	results, err := c.transaction(ctx, ops, request{params: params, key: randomKey()})
	var e *Error
	if !errors.As(err, &e) {
		return results, err
	}
	lacksSetup := e.Status == http.StatusNotImplemented || e.Status == http.StatusForbidden || plain && e.Code == "NOT_STRONG"
	if !lacksSetup && !(plain && e.Status == http.StatusRequestEntityTooLarge) {
		return nil, err
	}
	if results, err = withoutKey(); err == nil && lacksSetup {
		c.keyless.Store(ops[0].bucket, time.Now().Add(keylessFor))
	}
	return results, err
}

func anyWrites(ops []Op) bool {
	for i := range ops {
		if ops[i].writes() {
			return true
		}
	}
	return false
}

func randomKey() string {
	var key [16]byte
	if _, err := rand.Read(key[:]); err != nil {
		panic(err)
	}
	return hex.EncodeToString(key[:])
}

func (c *Client) transaction(ctx context.Context, ops []Op, req request) ([]Result, error) {
	body, err := itemsOf(ops)
	if err != nil {
		return nil, err
	}
	var reply struct{ Items []item }
	req.method, req.path, req.body, req.writes = "POST", "/transactions", body, anyWrites(ops)
	if err := c.call(ctx, req, &reply); err != nil {
		return nil, err
	}
	results := make([]Result, len(ops))
	for i := range ops {
		if i < len(reply.Items) {
			results[i] = reply.Items[i].result()
		} else if ops[i].wantsValue {
			return nil, resultLost()
		}
	}
	return results, nil
}

// Batch runs up to 1,000 gets, plain puts and plain deletes, in any buckets. Each succeeds or fails
// on its own, so check the Err of each result; the error of the call is the first of those. A
// missing key is no error. Operations on the same key run in order.
//
// A batch has no idempotency key, so a write whose reply is lost is retried only if it is [Repeatable].
func (c *Client) Batch(ctx context.Context, ops ...Op) ([]Result, error) {
	ctx, cancel := c.bounded(ctx)
	defer cancel()
	results := make([]Result, len(ops))
	todo := make([]int, len(ops))
	for i := range todo {
		todo[i] = i
	}
	for n := 0; len(todo) > 0 && (n == 0 || pause(ctx, n, 0)); n++ {
		todo = c.batchOnce(ctx, ops, todo, results)
	}
	for _, result := range results {
		if result.Err != nil {
			return results, result.Err
		}
	}
	return results, nil
}

// batchOnce sends the operations with these indexes, and returns those to send again.
func (c *Client) batchOnce(ctx context.Context, ops []Op, todo []int, results []Result) (again []int) {
	inDoubt := false
	req := request{method: "POST", path: "/batch", params: c.readParams(), repeatable: true, onDoubt: func() { inDoubt = true }}
	sent := make([]Op, len(todo))
	last := map[address]int{}
	for k, i := range todo {
		sent[k], last[ops[i].address()] = ops[i], i
		req.writes = req.writes || ops[i].writes()
		req.repeatable = req.repeatable && (ops[i].repeatable || !ops[i].writes())
	}
	var reply struct{ Items []item }
	var err error
	if req.body, err = itemsOf(sent); err == nil {
		err = refuseKeys(sent)
	}
	if err == nil {
		err = c.call(ctx, req, &reply)
	}
	if err == nil && len(reply.Items) != len(todo) {
		err = unknown(badRequest(errors.New("invalid response from the gateway")), "")
	}
	for k, i := range todo {
		result := Result{Err: err}
		if err == nil {
			result = batchResult(reply.Items[k])
		}
		isUnknown := errors.Is(result.Err, ErrOutcomeUnknown)
		// A later operation on the same key has run, and must not be overtaken.
		if err == nil && last[ops[i].address()] == i && (errors.Is(result.Err, ErrUnavailable) || isUnknown && ops[i].repeatable) {
			again = append(again, i)
		}
		var refusal *Error
		if inDoubt && ops[i].writes() && !isUnknown && errors.As(result.Err, &refusal) {
			result.Err = unknown(refusal, "")
		}
		if result.Err == nil || !errors.Is(results[i].Err, ErrOutcomeUnknown) {
			results[i] = result
		}
	}
	return again
}

func batchResult(i item) Result {
	if i.Status == http.StatusOK || i.Code == codeNotFound {
		return i.result()
	}
	return Result{Err: newError(i.Status, i.Code, i.Detail, nil)}
}
