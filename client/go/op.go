package quoit

import (
	"bytes"
	"encoding/json"
	"fmt"
	"time"
	"unicode/utf8"
)

// An Op is one operation on a key, for [Client.Batch], [Client.Commit] and [Tx.Do]. The methods of
// [Bucket] whose names end in Op make them.
type Op struct {
	kind, bucket, key, sortKey string

	fields      map[string]any // of the item in a request
	conditional bool
	wantsValue  bool
	plain       bool // a put or delete that any bucket takes
	repeatable  bool
	idempotency string
	err         error
}

// An Option changes an operation. An operation takes one condition; for more, commit it together
// with a [Bucket.CheckOp]. Conditions need a strong bucket.
type Option func(*Op)

// A Version changes with each write of a key.
type Version string

// A Patch changes fields of a JSON value in one step.
type Patch struct {
	Merge     any            // a JSON merge patch (RFC 7396), in which null removes a field
	Increment map[string]any // numbers to add, by the path of their field, such as "stats.views"
	Upsert    bool           // a missing key counts as {}
}

// SortKey selects one of several records under the key.
func SortKey(sortKey string) Option {
	return func(op *Op) { op.sortKey = sortKey }
}

// TTL makes the value expire after this time.
func TTL(ttl time.Duration) Option {
	return func(op *Op) { op.fields["ttl"] = fmt.Sprintf("%dms", ttl.Milliseconds()) }
}

// ExpireAt makes the value expire at this time.
func ExpireAt(t time.Time) Option {
	return func(op *Op) { op.fields["expires_ms"] = t.UnixMilli() }
}

// NoExpiry keeps the value even if the bucket has a time to live.
func NoExpiry() Option {
	return func(op *Op) { op.fields["ttl"] = "never" }
}

// KeepTTL lets an existing key keep its expiry time, so that [TTL] applies only to a new one.
func KeepTTL() Option {
	return func(op *Op) { op.fields["keep_ttl"], op.plain = true, false }
}

// ReturnOld makes a put or delete return the value that it has replaced.
func ReturnOld() Option {
	return func(op *Op) { op.fields["return_old"], op.plain, op.wantsValue = true, false, true }
}

// ReturnNew makes a patch return the new value.
func ReturnNew() Option {
	return func(op *Op) { op.fields["returning"], op.wantsValue = true, true }
}

func condition(name string, value any) Option {
	return func(op *Op) { op.fields[name], op.conditional, op.plain = value, true, false }
}

// IfAbsent is the condition that the key does not exist.
func IfAbsent() Option { return condition("if_absent", true) }

// IfPresent is the condition that the key exists.
func IfPresent() Option { return condition("if_present", true) }

// IfVersion is the condition that the key has not changed since it had this version.
func IfVersion(version Version) Option { return condition("if_version", version) }

// IfAtLeast is the condition that the key's counter is n or more. A missing key counts as 0.
func IfAtLeast(n int64) Option { return condition("if_at_least", n) }

// IfValue is the condition that the stored bytes are exactly those that a put of value would store.
func IfValue(value any) Option {
	return func(op *Op) { condition("if_value_b64", op.encode(value))(op) }
}

// Where is an SQL condition on the stored JSON, such as Where("stock >= ?", 2).
func Where(sql string, args ...any) Option {
	return func(op *Op) {
		condition("where", sql)(op)
		if len(args) > 0 {
			op.fields["params"] = args
		}
	}
}

// IdempotencyKey replaces the random key of a write or a [Client.Commit]. Derive it from something
// durable, such as an order number, and the write takes effect once in 24 hours even if the program
// restarts. A repeated write returns the first result.
func IdempotencyKey(key string) Option {
	return func(op *Op) { op.idempotency = key }
}

// Repeatable declares that a plain put or delete may take effect twice. It is then retried in any
// bucket, and is cheaper, because it needs no idempotency key. A late copy may overwrite a newer value.
func Repeatable() Option {
	return func(op *Op) { op.repeatable = true }
}

func (b *Bucket) op(kind, key string, options []Option) Op {
	op := Op{kind: kind, bucket: b.name, key: key, fields: map[string]any{"op": kind, "bucket": b.name}}
	op.plain = kind == "put" || kind == "delete"
	op.wantsValue = kind == "get" || kind == "increment"
	for _, option := range options {
		option(&op)
	}
	op.setBytes("key", key)
	if op.sortKey != "" {
		op.setBytes("sort_key", op.sortKey)
	}
	return op
}

// GetOp reads a key. If that is missing, the Existed of its result is false.
func (b *Bucket) GetOp(key string, options ...Option) Op { return b.op("get", key, options) }

// CheckOp only tests a condition.
func (b *Bucket) CheckOp(key string, options ...Option) Op { return b.op("check", key, options) }

// DeleteOp is the operation of [Bucket.Delete].
func (b *Bucket) DeleteOp(key string, options ...Option) Op { return b.op("delete", key, options) }

// ExpireOp is the operation of [Bucket.Expire].
func (b *Bucket) ExpireOp(key string, options ...Option) Op { return b.op("expire", key, options) }

// PutOp is the operation of [Bucket.Put]. It encodes the value at once.
func (b *Bucket) PutOp(key string, value any, options ...Option) Op {
	op := b.op("put", key, options)
	op.fields["value_b64"] = op.encode(value)
	return op
}

// IncrementOp is the operation of [Bucket.Increment].
func (b *Bucket) IncrementOp(key string, by int64, options ...Option) Op {
	op := b.op("increment", key, options)
	op.fields["by"] = by
	return op
}

// PatchOp is the operation of [Bucket.Patch].
func (b *Bucket) PatchOp(key string, patch Patch, options ...Option) Op {
	op := b.op("patch", key, options)
	op.fields["upsert"] = patch.Upsert
	if patch.Merge != nil {
		op.fields["merge"] = json.RawMessage(op.encode(patch.Merge))
	}
	if len(patch.Increment) > 0 {
		op.fields["increment"] = json.RawMessage(op.encode(patch.Increment))
	}
	return op
}

func (op *Op) writes() bool {
	return op.kind != "get" && op.kind != "check"
}

// An address names a record.
type address struct{ bucket, key, sortKey string }

func (op *Op) address() address {
	return address{op.bucket, op.key, op.sortKey}
}

// setBytes uses base64 where encoding/json would replace a byte.
func (op *Op) setBytes(name, value string) {
	if utf8.ValidString(value) {
		op.fields[name] = value
	} else {
		op.fields[name+"_b64"] = []byte(value)
	}
}

func (op *Op) encode(value any) []byte {
	if raw, ok := value.([]byte); ok {
		return append([]byte{}, raw...)
	}
	if value == nil {
		return []byte("null")
	}
	data, err := marshal(value)
	if err != nil {
		op.err = err
	}
	return data
}

// marshal is json.Marshal without its escapes for HTML. It gives no bytes for nil.
func marshal(value any) ([]byte, error) {
	if value == nil {
		return nil, nil
	}
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(value)
	return bytes.TrimSuffix(out.Bytes(), []byte("\n")), err
}

// itemsOf returns the body of a batch or transaction.
func itemsOf(ops []Op) (map[string]any, error) {
	items := make([]map[string]any, len(ops))
	for i, op := range ops {
		if op.err != nil {
			e := badRequest(op.err)
			e.Item = i
			return nil, e
		}
		items[i] = op.fields
	}
	return map[string]any{"items": items}, nil
}
