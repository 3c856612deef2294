// The driver of the Go client: see ../drivers.py.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	quoit "quoit.invalid/quoit.git/client/go"
)

type object = map[string]any

type call struct {
	Do, In, SQL, Where, Once, Page, Prefix, Start, Token, Until string
	Meanwhile, Name, Action, Tag, User, Password, CA            string
	Key, Sort, Value, Merge                                     json.RawMessage
	Params                                                      []any
	Increment                                                   object
	Gateways                                                    []string
	Ops, Body                                                   []call
	By, Rate                                                    int64
	Size, Times, Workers                                        int
	Upsert, Never, Repeatable, Reverse, Initial, Gone           bool

	IfAbsent  bool            `json:"if_absent"`
	IfPresent bool            `json:"if_present"`
	IfVersion quoit.Version   `json:"if_version"`
	IfValue   json.RawMessage `json:"if_value"`
	IfAtLeast *int64          `json:"if_at_least"`
	KeepTTL   bool            `json:"keep_ttl"`
	ReturnOld bool            `json:"return_old"`
	ReturnNew bool            `json:"return_new"`
	TTL       time.Duration   `json:"ttl_ms"`
	Expires   int64           `json:"expires_ms"`
	Timeout   time.Duration   `json:"timeout_ms"`
	Attempt   time.Duration   `json:"attempt_ms"`
	Abort     time.Duration   `json:"abort_ms"`
}

var (
	client  *quoit.Client
	watcher *quoit.Watcher
	seen    object // by the watcher
	errOwn  = errors.New("own")
)

func valueOf(raw json.RawMessage) any {
	var bytes struct{ Hex *string }
	if json.Unmarshal(raw, &bytes) == nil && bytes.Hex != nil {
		decoded, _ := hex.DecodeString(*bytes.Hex)
		return decoded
	}
	var value any
	_ = quoit.Value(raw).Decode(&value)
	return value
}

func keyOf(raw json.RawMessage) string {
	if raw == nil {
		return ""
	}
	return fmt.Sprintf("%s", valueOf(raw))
}

func shownKey(key string) any {
	if utf8.ValidString(key) {
		return key
	}
	return object{"hex": hex.EncodeToString([]byte(key))}
}

func shown(v quoit.Value) any {
	var value any
	if v != nil && v.Decode(&value) != nil {
		return object{"hex": hex.EncodeToString(v)}
	}
	return value
}

func shownError(err error) object {
	out := object{"error": err.Error(), "aborted": errors.Is(err, context.Canceled)}
	var e *quoit.Error
	if !errors.As(err, &e) {
		return out
	}
	out["code"], out["item"], out["idempotency_key"], out["text"] = e.Code, e.Item, e.IdempotencyKey, e.Error()
	var kinds []string
	for name, kind := range map[string]error{"refused": quoit.ErrRefused, "unknown": quoit.ErrOutcomeUnknown, "lost": quoit.ErrResultLost} {
		if errors.Is(err, kind) {
			kinds = append(kinds, name)
		}
	}
	for name, reason := range map[string]error{"condition": quoit.ErrConditionFailed, "denied": quoit.ErrDenied, "unavailable": quoit.ErrUnavailable} {
		if errors.Is(err, reason) {
			kinds = append(kinds, name)
		}
	}
	out["error"] = strings.TrimPrefix(strings.Join(kinds, " "), "refused ")
	return out
}

func shownResult(r quoit.Result) object {
	if r.Err != nil {
		return shownError(r.Err)
	}
	out := object{"value": shown(r.Value), "existed": r.Existed, "version": r.Version, "expires_ms": 0}
	if !r.Expires.IsZero() {
		out["expires_ms"] = r.Expires.UnixMilli()
	}
	return out
}

func shownRecord(r quoit.Record) object {
	out := shownResult(quoit.Result{Value: r.Value, Existed: true, Version: r.Version, Expires: r.Expires})
	out["key"], out["sort"] = shownKey(r.Key), shownKey(r.SortKey)
	return out
}

func each[A, B any](list []A, f func(A) B) []B {
	out := []B{}
	for _, a := range list {
		out = append(out, f(a))
	}
	return out
}

func all[T any](it *quoit.Iterator[T]) (list []T, err error) {
	for it.Next() {
		list = append(list, it.Value())
	}
	return list, it.Err()
}

func (c call) options() (list []quoit.Option) {
	add := func(isGiven bool, option quoit.Option) {
		if isGiven {
			list = append(list, option)
		}
	}
	add(c.Sort != nil, quoit.SortKey(keyOf(c.Sort)))
	add(c.IfAbsent, quoit.IfAbsent())
	add(c.IfPresent, quoit.IfPresent())
	add(c.IfVersion != "", quoit.IfVersion(c.IfVersion))
	add(c.IfValue != nil, quoit.IfValue(c.IfValue))
	add(c.Where != "", quoit.Where(c.Where, c.Params...))
	add(c.TTL != 0, quoit.TTL(c.TTL*time.Millisecond))
	add(c.Expires != 0, quoit.ExpireAt(time.UnixMilli(c.Expires)))
	add(c.Never, quoit.NoExpiry())
	add(c.KeepTTL, quoit.KeepTTL())
	add(c.ReturnOld, quoit.ReturnOld())
	add(c.ReturnNew, quoit.ReturnNew())
	add(c.Repeatable, quoit.Repeatable())
	add(c.Once != "", quoit.IdempotencyKey(c.Once))
	if c.IfAtLeast != nil {
		list = append(list, quoit.IfAtLeast(*c.IfAtLeast))
	}
	return list
}

func (c call) patch() quoit.Patch {
	return quoit.Patch{Merge: valueOf(c.Merge), Increment: c.Increment, Upsert: c.Upsert}
}

func (c call) span() quoit.Range {
	return quoit.Range{Key: keyOf(c.Key), Prefix: c.Prefix, Start: c.Start, Reverse: c.Reverse, PageSize: c.Size}
}

func (c call) op() quoit.Op {
	b, key := client.Bucket(c.In), keyOf(c.Key)
	return map[string]quoit.Op{
		"get": b.GetOp(key, c.options()...), "check": b.CheckOp(key, c.options()...),
		"put": b.PutOp(key, valueOf(c.Value), c.options()...), "delete": b.DeleteOp(key, c.options()...),
		"increment": b.IncrementOp(key, c.By, c.options()...),
	}[c.Do]
}

func (c call) connect() (err error) {
	config := quoit.Config{Gateways: c.Gateways, User: c.User, Password: c.Password, Token: c.Token,
		Timeout: c.Timeout * time.Millisecond, AttemptTimeout: c.Attempt * time.Millisecond}
	if c.CA != "" {
		config.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
		config.TLS.RootCAs.AppendCertsFromPEM([]byte(c.CA))
	}
	client, err = quoit.New(config)
	return err
}

func (c call) transact(ctx context.Context) (object, error) {
	runs, read := 0, []any{}
	err := client.Transact(ctx, func(tx *quoit.Tx) (err error) {
		runs, read = runs+1, nil
		for _, step := range c.Body {
			var value any
			switch step.Do {
			case "get":
				_ = tx.Get(client.Bucket(step.In), keyOf(step.Key), &value)
				read = append(read, value)
			case "fail":
				err = errOwn
			default:
				tx.Do(step.op())
			}
		}
		if runs <= c.Times {
			_, _ = client.Bucket("s").Increment(ctx, c.Meanwhile, 1)
		}
		return err
	})
	return object{"runs": runs, "read": read}, err
}

func (c call) events() (object, error) {
	hasCome := func() bool {
		value, ok := seen[c.Until]
		return ok && (value == nil) == c.Gone && (c.Value == nil || fmt.Sprint(value) == string(c.Value))
	}
	for !hasCome() && watcher.Next() {
		event := watcher.Event()
		for key := range seen {
			if event.Drops(key) {
				seen[key] = nil
			}
		}
		if event.Kind == quoit.EventPut || event.Kind == quoit.EventDelete {
			seen[event.Key] = shown(event.Value)
		}
	}
	return object{"keys": seen, "token": watcher.Token()}, watcher.Err()
}

func (c call) tenant(ctx context.Context) (object, error) {
	t := client.Bucket(c.In).Tenant(c.Name)
	state, err := map[string]func() (quoit.TenantState, error){
		"state": func() (quoit.TenantState, error) { return t.State(ctx) },
		"open":  func() (quoit.TenantState, error) { return t.Open(ctx, quoit.Placement{}) },
		"pin":   func() (quoit.TenantState, error) { return t.Pin(ctx, quoit.Placement{On: c.Tag}) },
		"limit": func() (quoit.TenantState, error) { return t.SetLimit(ctx, quoit.Limit{Rate: c.Rate}) },
	}[c.Action]()
	out := object{"open": state.Open, "rate": state.Limit.Rate}
	if len(state.Partitions) > 0 {
		out["tag"] = state.Partitions[0].On
	}
	return out, err
}

// load makes the i-th call of test_clients_kills.py for each i, and returns the sums that it got.
func (c call) load(ctx context.Context) (object, error) {
	b, sums, failures := client.Bucket("s"), make([]int64, c.Size), make([]error, c.Workers)
	var workers sync.WaitGroup
	for w := range failures {
		workers.Add(1)
		go func(w int) {
			defer workers.Done()
			for i := w; i < c.Size && failures[w] == nil; i += c.Workers {
				from, to := fmt.Sprint("account:", i%7), fmt.Sprint("account:", 7+i%5)
				if i%2 == 0 {
					sums[i], failures[w] = b.Increment(ctx, fmt.Sprint("counter:", i%8), 1)
					continue
				}
				failures[w] = client.Transact(ctx, func(tx *quoit.Tx) error {
					var payer, payee int
					_, _ = tx.Get(b, from, &payer), tx.Get(b, to, &payee)
					tx.Put(b, from, payer-i)
					tx.Put(b, to, payee+i)
					return nil
				})
			}
		}(w)
	}
	workers.Wait()
	for _, err := range failures {
		if err != nil {
			return nil, err
		}
	}
	return object{"sums": sums}, nil
}

func (c call) run(ctx context.Context) (object, error) {
	b, key := client.Bucket(c.In), keyOf(c.Key)
	written := func(r quoit.Result, err error) (object, error) { return shownResult(r), err }
	switch c.Do {
	case "connect":
		return nil, c.connect()
	case "get":
		record, err := b.Get(ctx, key, nil, c.options()...)
		if errors.Is(err, quoit.ErrNotFound) {
			return object{"existed": false}, nil
		}
		return shownRecord(record), err
	case "put":
		if c.Size > 0 {
			return written(b.Put(ctx, key, make([]byte, c.Size)))
		}
		return written(b.Put(ctx, key, valueOf(c.Value), c.options()...))
	case "delete":
		return written(b.Delete(ctx, key, c.options()...))
	case "patch":
		return written(b.Patch(ctx, key, c.patch(), c.options()...))
	case "expire":
		return written(b.Expire(ctx, key, c.options()...))
	case "increment":
		sum, err := b.Increment(ctx, key, c.By, c.options()...)
		return object{"value": sum}, err
	case "batch":
		results, _ := client.Batch(ctx, each(c.Ops, call.op)...)
		return object{"results": each(results, shownResult)}, nil
	case "commit":
		results, err := client.Commit(ctx, each(c.Ops, call.op))
		return object{"results": each(results, shownResult)}, err
	case "transact":
		return c.transact(ctx)
	case "resolve":
		done, err := client.Resolve(ctx, c.Once)
		return object{"done": done}, err
	case "scan":
		records, err := all(b.Scan(ctx, c.span()))
		return object{"entries": each(records, shownRecord)}, err
	case "scan_page":
		records, next, err := b.ScanPage(ctx, c.span(), c.Page)
		return object{"entries": each(records, shownRecord), "next": next}, err
	case "query":
		page, err := client.QueryPage(ctx, c.Page, c.SQL, c.Params...)
		if err != nil {
			return nil, err
		}
		var rows []any
		err = page.Decode(&rows)
		return object{"rows": rows, "next": page.Next}, err
	case "query_all":
		rows, err := all(client.QueryAll(ctx, c.SQL, c.Params...))
		return object{"rows": each(rows, shown)}, err
	case "execute":
		counts, err := client.Execute(ctx, c.SQL, c.Params...)
		return object{"changed": counts.Changed}, err
	case "watch":
		if watcher != nil {
			watcher.Close()
		}
		var err error
		seen = object{}
		watcher, err = b.Watch(context.Background(), quoit.WatchOptions{Range: c.span(), Initial: c.Initial, Token: c.Token})
		return nil, err
	case "events":
		return c.events()
	case "tenant":
		return c.tenant(ctx)
	case "load":
		return c.load(ctx)
	}
	panic(c.Do)
}

func main() {
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	in.UseNumber()
	for {
		var c call
		if in.Decode(&c) != nil {
			return
		}
		ctx, cancel := context.WithCancel(context.Background())
		if c.Abort < 0 {
			cancel()
		} else if c.Abort > 0 {
			time.AfterFunc(c.Abort*time.Millisecond, cancel)
		}
		result, err := c.run(ctx)
		cancel()
		if err != nil {
			runs := result["runs"]
			result = shownError(err)
			result["runs"] = runs
		}
		if result == nil {
			result = object{}
		}
		if err := out.Encode(result); err != nil {
			panic(err)
		}
	}
}
