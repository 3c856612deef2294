package quoit

import (
	"bytes"
	"encoding/json"
	"errors"
	"time"
)

// A Value holds stored bytes, or a row of a query.
type Value []byte

// Decode stores the value in what target points to, as json.Unmarshal does. A *[]byte gets the
// bytes. A number in an interface becomes a json.Number, so that it keeps all its digits.
func (v Value) Decode(target any) error {
	if raw, ok := target.(*[]byte); ok {
		*raw = append([]byte{}, v...)
		return nil
	}
	if !json.Valid(v) {
		return errors.New("quoit: the value is missing or is not JSON; decode it into a []byte")
	}
	decoder := json.NewDecoder(bytes.NewReader(v))
	decoder.UseNumber()
	return decoder.Decode(target)
}

// A Record is a stored value with its name.
type Record struct {
	Key, SortKey string
	Value
	Version Version
	Expires time.Time // zero if it never expires
}

// A Result is that of one operation.
type Result struct {
	// Value is that of a get, the sum of an increment, or as [ReturnOld] or [ReturnNew] ask.
	Value
	// Existed is true if the key had a value before. A plain put does not find that out, nor does a
	// delete outside a strong bucket.
	Existed bool
	Version Version
	Expires time.Time
	// Err is why this operation of a batch has failed, or nil.
	Err error
}

// An item is a record or a result as the gateway sends it.
type item struct {
	Key        string
	KeyB64     []byte `json:"key_b64"`
	SortKey    string `json:"sort_key"`
	SortKeyB64 []byte `json:"sort_key_b64"`
	Value      json.RawMessage
	ValueB64   []byte `json:"value_b64"`
	Version    Version
	ExpiresMs  int64 `json:"expires_ms"`
	Existed    bool

	Status       int
	Code, Detail string
}

func (i item) result() Result {
	r := Result{Value: Value(i.Value), Existed: i.Existed, Version: i.Version, Expires: timeOf(i.ExpiresMs)}
	if i.ValueB64 != nil {
		r.Value = i.ValueB64
	}
	return r
}

func (i item) record() Record {
	r := i.result()
	return Record{i.Key + string(i.KeyB64), i.SortKey + string(i.SortKeyB64), r.Value, r.Version, r.Expires}
}

func timeOf(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}
