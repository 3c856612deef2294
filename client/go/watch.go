package quoit

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"time"
)

// maxSilence is three of the gateway's heartbeats.
const maxSilence = 45 * time.Second

// An EventKind tells what an [Event] reports.
type EventKind string

// The kinds of events.
const (
	EventPut    EventKind = "put"
	EventDelete EventKind = "delete"
	EventDrop   EventKind = "drop"  // all keys for which [Event.Drops] is true are gone
	EventReady  EventKind = "ready" // the watch has caught up; again after each reconnection
)

// An Event has the present state of a key that has changed. States in between may be skipped, and
// an event may be repeated.
type Event struct {
	Kind EventKind
	Record

	start, end  string
	byFirstPart bool
}

// Drops reports whether the event is an [EventDrop] that covers the key.
func (e Event) Drops(key string) bool {
	if e.byFirstPart {
		key, _, _ = strings.Cut(key, ":")
	}
	return e.Kind == EventDrop && key >= e.start && (e.end == "" || key < e.end)
}

// WatchOptions say what a watch covers, and where it begins. By default it begins now.
type WatchOptions struct {
	Range
	Initial bool   // begin with all existing records, unless there is a Token
	Token   string // of an earlier [Watcher] with the same Range
}

// A Watcher follows a bucket's changes. It resumes by itself after a lost connection, at any
// gateway, and misses no key's last state. It is not safe for concurrent use.
type Watcher struct {
	ctx     context.Context
	cancel  context.CancelFunc
	bucket  *Bucket
	options WatchOptions

	lines   *bufio.Reader // nil between connections
	hangUp  func()
	silence *time.Timer

	event Event
	err   error
}

// Watch starts to follow a bucket that has a change feed. The watcher sees all writes that begin
// after Watch has returned. It runs until ctx ends or it is closed.
func (b *Bucket) Watch(ctx context.Context, options WatchOptions) (*Watcher, error) {
	w := &Watcher{bucket: b, options: options}
	w.ctx, w.cancel = context.WithCancel(ctx)
	limited, cancel := b.client.bounded(w.ctx)
	defer cancel()
	if err := w.connect(limited); err != nil {
		w.cancel()
		return nil, err
	}
	return w, nil
}

// connect tries until limit ends. The gateway's first block has a token, and no event.
func (w *Watcher) connect(limit context.Context) error {
	c := w.bucket.client
	req := request{method: "POST", path: w.bucket.path("/watch"), params: w.options.params(c), stream: true}
	if w.options.Initial {
		req.params.Set("initial", "true")
	}
	body, _ := marshal(map[string]string{"token": w.options.Token})
	return c.retry(limit, req, func(gateway string) *failure { return w.open(limit, gateway, req, body) })
}

func (w *Watcher) open(limit context.Context, gateway string, req request, body []byte) *failure {
	ctx, cancel := context.WithCancel(w.ctx)
	timeout := w.bucket.client.config.AttemptTimeout
	if deadline, ok := limit.Deadline(); ok && time.Until(deadline) < timeout {
		timeout = time.Until(deadline)
	}
	w.silence = time.AfterFunc(timeout, cancel)
	w.hangUp = func() {
		w.silence.Stop()
		w.lines = nil
		cancel() // this closes the stream
	}
	res, f := w.bucket.client.attempt(ctx, gateway, req, body)
	if f == nil {
		w.lines = bufio.NewReader(res.stream)
		if _, _, err := w.readBlock(); err != nil {
			f = networkFailure(gateway, err, true)
		}
	}
	if f != nil {
		w.hangUp()
	}
	return f
}

// readBlock reads up to an empty line. The token advances only with a whole block.
func (w *Watcher) readBlock() (name, data string, err error) {
	defer w.silence.Stop() // the time that the caller takes is no silence
	token := w.options.Token
	for {
		line, err := w.lines.ReadString('\n')
		if err != nil {
			return "", "", err
		}
		w.silence.Reset(maxSilence)
		switch field, value, _ := strings.Cut(strings.TrimRight(line, "\r\n"), ": "); {
		case field == "event":
			name = value
		case field == "data":
			data = value
		case field == "id":
			token = value
		case field == "" && value == "":
			w.options.Token = token
			return name, data, nil
		}
	}
}

// Next waits for the next event. It reports false once the watch has ended.
func (w *Watcher) Next() bool {
	for w.err == nil {
		if w.err = w.ctx.Err(); w.err != nil {
			break
		}
		if w.lines == nil {
			w.err = w.connect(w.ctx)
			continue
		}
		w.silence.Reset(maxSilence)
		name, data, err := w.readBlock()
		if err != nil {
			w.hangUp()
			pause(w.ctx, 4, 0)
		} else if w.take(EventKind(name), []byte(data)) {
			return true
		}
	}
	w.cancel()
	return false
}

// take reports whether the block is an event for the caller.
func (w *Watcher) take(kind EventKind, data []byte) bool {
	var fields struct {
		item
		Start, End  string
		StartB64    []byte `json:"start_b64"`
		EndB64      []byte `json:"end_b64"`
		ByFirstPart bool   `json:"by_first_part"`
	}
	if kind == "" {
		return false
	}
	if w.err = json.Unmarshal(data, &fields); w.err != nil {
		return false
	}
	switch kind {
	case EventPut, EventDelete, EventDrop, EventReady:
		w.event = Event{kind, fields.record(), fields.Start + string(fields.StartB64), fields.End + string(fields.EndB64), fields.ByFirstPart}
		return true
	case "error":
		if fields.Status != http.StatusTooManyRequests && fields.Status != http.StatusServiceUnavailable {
			w.err = newError(fields.Status, fields.Code, fields.Detail, nil)
		}
	}
	return false
}

// Event returns the event that Next has advanced to.
func (w *Watcher) Event() Event { return w.event }

// Token returns a resume token for all events that Next has not returned yet. Store it after you
// have handled an event.
func (w *Watcher) Token() string { return w.options.Token }

// Err returns why the watch has ended: the error of its context, or a refusal such as [ErrTooOld].
// It is nil if the watch was closed or its context was cancelled.
func (w *Watcher) Err() error {
	if errors.Is(w.err, context.Canceled) {
		return nil
	}
	return w.err
}

// Close ends the watch. Unlike the other methods, any goroutine may call it.
func (w *Watcher) Close() { w.cancel() }
