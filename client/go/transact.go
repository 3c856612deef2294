package quoit

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"net/http"
	"net/url"
	"strconv"
)

const (
	freeRuns     = 2  // without a reservation: one conflict is no sign of starvation
	firstLeaseMs = 50 // what a program that dies costs the others
	maxLeaseMs   = 1000
)

// A Tx is one run of the function of [Client.Transact]. It is not safe for concurrent use.
type Tx struct {
	ctx    context.Context
	client *Client
	read   map[address]*Record // nil for a missing key
	checks []Op
	writes []Op
	err    error // of a read
}

// Transact runs fn, and commits its writes if no key that it has read has changed. Otherwise it
// runs fn again, so fn should have no other effects. All keys must be in strong buckets.
//
// If fn returns an error, nothing is written, and Transact returns that error, once it has checked
// that the values which fn has read existed together. After two conflicts it reserves the keys for
// each run, so that busy keys cannot starve it.
func (c *Client) Transact(ctx context.Context, fn func(tx *Tx) error) error {
	ctx, cancel := c.bounded(ctx)
	defer cancel()
	var keys []Op
	for run, leaseMs := 0, firstLeaseMs; ; run++ {
		tx := &Tx{ctx: ctx, client: c, read: map[address]*Record{}}
		var reservation url.Values
		if run >= freeRuns {
			reservation = c.reserve(ctx, keys, leaseMs)
			if leaseMs *= 2; leaseMs > maxLeaseMs {
				leaseMs = maxLeaseMs
			}
		}
		isStale, err := tx.finish(fn(tx), reservation)
		if reservation != nil {
			c.setLease(ctx, keys, reservation, 0)
		}
		if !isStale {
			return err
		}
		if keys = tx.keys(); !pause(ctx, 0, 0) {
			return newError(http.StatusServiceUnavailable, "DEADLINE", "other writers kept changing the keys", ctx.Err())
		}
	}
}

// reserve returns the parameters with which a commit passes the reservation.
func (c *Client) reserve(ctx context.Context, keys []Op, leaseMs int) url.Values {
	var id uint64
	_ = binary.Read(rand.Reader, binary.LittleEndian, &id) // any number is safe
	reservation := url.Values{"reservation": {strconv.FormatUint(id>>1|1, 10)}}
	c.setLease(ctx, keys, reservation, leaseMs)
	return reservation
}

// setLease makes one attempt. A reservation only delays other writers, so it may fail.
func (c *Client) setLease(ctx context.Context, keys []Op, reservation url.Values, leaseMs int) {
	items, _ := itemsOf(keys)
	body, _ := marshal(items)
	params := url.Values{"reservation": reservation["reservation"], "lease_ms": {strconv.Itoa(leaseMs)}}
	c.attempt(ctx, c.config.Gateways[c.current.Load()], request{method: "POST", path: "/transactions", params: params}, body)
}

// keys returns a check of each key that the run has used.
func (tx *Tx) keys() []Op {
	keys := append([]Op{}, tx.checks...)
	for _, op := range tx.writes {
		if _, ok := tx.read[op.address()]; !ok {
			keys = append(keys, tx.client.Bucket(op.bucket).CheckOp(op.key, SortKey(op.sortKey), IfPresent()))
		}
	}
	return keys
}

// finish commits the run, or checks its reads. It reports whether one of them is out of date.
func (tx *Tx) finish(fnErr error, reservation url.Values) (isStale bool, err error) {
	if tx.err != nil {
		return false, tx.err
	}
	ops := tx.checks
	if fnErr == nil {
		ops = append(ops, tx.writes...)
	}
	if len(ops) == len(tx.checks) && len(ops) < 2 {
		return false, fnErr
	}
	if !anyWrites(ops) {
		reservation = nil
	}
	if err = refuseKeys(ops); err == nil {
		_, err = tx.client.commit(tx.ctx, ops, "", reservation, false)
	}
	var e *Error
	if !errors.As(err, &e) || errors.Is(e, ErrResultLost) {
		return false, fnErr
	}
	if e.Item < len(tx.checks) {
		isStale, e.Item = errors.Is(e, ErrConditionFailed), -1
	} else {
		e.Item -= len(tx.checks)
	}
	return isStale, e
}

// Get is like [Bucket.Get]. It reads a key once in a run, and sees the run's own puts and deletes.
func (tx *Tx) Get(b *Bucket, key string, target any, options ...Option) error {
	record, err := tx.get(b, b.GetOp(key, options...))
	switch {
	case err != nil:
		tx.err = err
		return err
	case record == nil:
		return notFound()
	case target == nil:
		return nil
	}
	return record.Decode(target)
}

func (tx *Tx) get(b *Bucket, op Op) (*Record, error) {
	for i := len(tx.writes) - 1; i >= 0; i-- {
		switch own := tx.writes[i]; {
		case own.address() != op.address() || !own.writes() || own.kind == "expire":
		case own.kind == "put":
			return &Record{Value: own.fields["value_b64"].([]byte)}, nil
		case own.kind == "delete":
			return nil, nil
		default:
			return nil, badRequest(errors.New("a transaction cannot read a key after its own increment or patch of it"))
		}
	}
	if record, ok := tx.read[op.address()]; ok {
		return record, nil
	}
	record, err := b.get(tx.ctx, op, url.Values{"consistency": {"quorum"}})
	found, unchanged := &record, IfVersion(record.Version)
	if errors.Is(err, ErrNotFound) {
		found, unchanged = nil, IfAbsent()
	} else if err != nil {
		return nil, err
	}
	tx.read[op.address()] = found
	tx.checks = append(tx.checks, b.CheckOp(op.key, SortKey(op.sortKey), unchanged))
	return found, nil
}

// Put stores a value when the transaction commits.
func (tx *Tx) Put(b *Bucket, key string, value any, options ...Option) {
	tx.Do(b.PutOp(key, value, options...))
}

// Delete deletes a key when the transaction commits.
func (tx *Tx) Delete(b *Bucket, key string, options ...Option) {
	tx.Do(b.DeleteOp(key, options...))
}

// Do adds operations to the transaction. If the condition of one fails, so does Transact.
func (tx *Tx) Do(ops ...Op) {
	tx.writes = append(tx.writes, ops...)
}
