package quoit

import (
	"errors"
	"net/http"
)

// The outcomes of a failed call. Test for them with [errors.Is].
var (
	// ErrRefused means that nothing was written.
	ErrRefused = errors.New("quoit: refused")
	// ErrOutcomeUnknown means that the write may have taken effect, or still may. See [Client.Resolve].
	ErrOutcomeUnknown = errors.New("quoit: outcome unknown")
	// ErrResultLost means that the write has taken effect, but its reply was lost, and the cluster
	// has not stored its result. It stores up to 128 KiB.
	ErrResultLost = errors.New("quoit: result lost")
)

// The usual reasons for a refusal. Each of these errors also matches [ErrRefused].
var (
	// ErrNotFound means that the key does not exist. A missing bucket is another error.
	ErrNotFound = errors.New("quoit: key not found")
	// ErrConditionFailed means that a condition such as [IfAbsent] does not hold.
	ErrConditionFailed = errors.New("quoit: condition failed")
	// ErrDenied means that the login has failed, or the user lacks a permission.
	ErrDenied = errors.New("quoit: denied")
	// ErrUnavailable means that no gateway has served the call in time, or a rate limit was reached.
	ErrUnavailable = errors.New("quoit: unavailable")
	// ErrInvalid means that the request is malformed, as with a mistake in SQL or a damaged page token.
	ErrInvalid = errors.New("quoit: invalid request")
	// ErrKeyReused means that an [IdempotencyKey] was used for other operations, or was cancelled.
	ErrKeyReused = errors.New("quoit: idempotency key reused")
	// ErrTooOld means that a watch cannot resume from its token. Start over with Initial.
	ErrTooOld = errors.New("quoit: resume token too old")
)

const (
	codeUnknown    = "UNKNOWN_OUTCOME"
	codeResultLost = "RESULT_LOST"
	codeNotFound   = "NOT_FOUND"
)

// An Error has the details of a failed call. Get it with [errors.As].
type Error struct {
	Status int    `json:"status"` // of HTTP
	Code   string `json:"code"`   // stable, such as "NO_QUORUM"
	Detail string `json:"detail"` // a sentence

	// Item is the index of the operation that a transaction has failed at, or -1.
	Item int `json:"item"`
	// IdempotencyKey is that of a write whose outcome is unknown, if it had one.
	IdempotencyKey string `json:"-"`

	cause error
}

func (e *Error) Error() string {
	return "quoit: " + e.Code + ": " + e.Detail
}

// Unwrap returns the error of the context or the network, if that was the cause.
func (e *Error) Unwrap() error {
	return e.cause
}

// Is reports whether the error is of the kind that one of the package's error variables names.
func (e *Error) Is(target error) bool {
	switch target {
	case ErrRefused:
		return e.Code != codeUnknown && e.Code != codeResultLost
	case ErrOutcomeUnknown:
		return e.Code == codeUnknown
	case ErrResultLost:
		return e.Code == codeResultLost
	case ErrNotFound:
		return e.Code == codeNotFound
	case ErrConditionFailed:
		return e.Status == http.StatusPreconditionFailed
	case ErrDenied:
		return e.Status == http.StatusUnauthorized || e.Status == http.StatusForbidden
	case ErrUnavailable:
		return e.Status == http.StatusTooManyRequests || e.Status == http.StatusServiceUnavailable
	case ErrInvalid:
		return e.Status == http.StatusBadRequest
	case ErrKeyReused:
		return e.Status == http.StatusUnprocessableEntity
	case ErrTooOld:
		return e.Status == http.StatusGone
	}
	return false
}

func newError(status int, code, detail string, cause error) *Error {
	return &Error{Status: status, Code: code, Detail: detail, Item: -1, cause: cause}
}

func badRequest(cause error) *Error {
	return newError(http.StatusBadRequest, "BAD_REQUEST", cause.Error(), cause)
}

func notFound() *Error {
	return newError(http.StatusNotFound, codeNotFound, "the key does not exist", nil)
}

func resultLost() *Error {
	return newError(http.StatusOK, codeResultLost, "the write has taken effect, but its result is lost", nil)
}

// unknown does not wrap the last failure, which could otherwise be taken for a refusal.
func unknown(last *Error, key string) *Error {
	e := newError(http.StatusGatewayTimeout, codeUnknown, "the write may have taken effect: "+last.Detail, last.cause)
	e.IdempotencyKey = key
	return e
}
