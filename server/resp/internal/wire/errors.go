package wire

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
)

// Error is an error for the client. Its first word is for programs.
type Error string

func (f Error) Error() string { return string(f) }

// LimitError is the failure of a command that exceeds a limit which Redis does not have, or that Redis refuses before EXEC. It ends a
// transaction.
type LimitError string

func (o LimitError) Error() string { return string(o) }

// IsTemporary reports whether a command has failed because of the state of the node or the cluster.
func IsTemporary(err error) bool {
	return strings.HasPrefix(err.Error(), "TRYAGAIN ") || strings.HasPrefix(err.Error(), "CLUSTERDOWN ")
}

const unknownOutcome = "UNKNOWN the outcome is not known: "

// IsUnknownOutcome reports whether a command may have been applied, or may still be.
func IsUnknownOutcome(err error) bool { return strings.HasPrefix(err.Error(), unknownOutcome) }

// IsOutage reports whether a failover can be the cause of an error.
func IsOutage(err error) bool {
	return IsTemporary(err) || IsUnknownOutcome(err) || err == ErrLate
}

// Errors of many commands, with the texts of Redis.
const (
	ErrSyntax     = Error("ERR syntax error")
	ErrNotInteger = Error("ERR value is not an integer or out of range")
	ErrNotFloat   = Error("ERR value is not a valid float")
	ErrOverflow   = Error("ERR increment or decrement would overflow")
	ErrNoSuchKey  = Error("ERR no such key")
	ErrOffset     = Error("ERR offset is out of range")
	ErrTooLong    = LimitError("ERR string exceeds maximum allowed size (proto-max-bulk-len)")
	ErrLate       = Error("ERR " + Overdue)
	ErrLongAnswer = Error("ERR the answer would be too long")
)

// Overdue is the reason for the end of a command whose time is over.
const Overdue = "the command was not done in time: the limit is 5 s, or 30 s for a long command"

// LongAnswer is the error for a reply of more than limit bytes.
func LongAnswer(limit int) LimitError {
	return LimitError(fmt.Sprintf("%s: the limit is %d bytes", ErrLongAnswer, limit))
}

// NoMemory is the error for a budget.Shortage.
func NoMemory(shortage error) LimitError { return LimitError(ErrorOf(ShortageError(shortage))) }

// ShortageError is the error of an operation for a budget.Shortage: OOM if the request can never fit, and otherwise TRYAGAIN.
func ShortageError(shortage error) *op.Error {
	if refusal, isRefusal := errors.AsType[*op.Error](shortage); isRefusal {
		return refusal
	}
	if budget.IsFinal(shortage) {
		return &op.Error{Kind: op.KindOutOfMemory, Message: shortage.Error()}
	}
	return &op.Error{Kind: op.KindLocked, Message: shortage.Error()}
}

// Excerpt returns as much of an argument as an error repeats.
func Excerpt(arg []byte) string { return string(arg[:min(len(arg), 128)]) }

func ErrArity(name string) Error {
	return Error("ERR wrong number of arguments for '" + name + "' command")
}

func ErrExpire(name string) Error {
	return Error("ERR invalid expire time in '" + name + "' command")
}

// ErrorOf converts the error of an operation into one of the Redis protocol.
func ErrorOf(err *op.Error) Error {
	switch err.Kind {
	case op.KindOutOfMemory:
		return "OOM command not allowed when used memory > 'maxmemory'. " + Error(err.Error())
	case op.KindWrongNode, op.KindUnavailable:
		return "CLUSTERDOWN " + Error(err.Error())
	case op.KindLocked:
		return "TRYAGAIN " + Error(withKeyName(err.Error()))
	case op.KindUnknown:
		return unknownOutcome + Error(err.Error())
	case op.KindForbidden:
		return "NOPERM " + Error(err.Error())
	case op.KindFenced:
		return "FENCED " + Error(err.Error())
	case op.KindConflict:
		switch err.Field {
		case op.FieldType:
			return "WRONGTYPE " + Error(err.Message)
		case op.FieldElement:
			if text, ok := strings.CutPrefix(err.Message, "-"); ok { // it has a first word of its own
				return Error(text)
			}
			return "ERR " + Error(err.Message)
		case "delta":
			return ErrOverflow
		case "owner", "of", "name": // of a lock
			return "ERR " + Error(err.Error())
		}
		return ErrNotInteger
	}
	return "ERR " + Error(err.Error())
}

// withKeyName rewrites the text of op.Locked, so that it names the key as Redis clients do. That text is replicated state.
func withKeyName(text string) string {
	const locked = "a transaction has locked the key "
	quoted, found := strings.CutPrefix(text, locked)
	key, err := strconv.Unquote(quoted)
	if !found || err != nil {
		return text
	}
	db, name := database.Split([]byte(key))
	if db == 0 {
		return fmt.Sprintf("%s%q", locked, name)
	}
	return fmt.Sprintf("%s%q of database %d", locked, name, db)
}

// ResultError returns the error of a result for a client, or nil.
func ResultError(res op.Result) error {
	if res.Err == nil {
		return nil
	}
	return ErrorOf(res.Err)
}

// Check answers with the error of res, if there is one. It returns true if there is none.
func Check(r *Reply, res op.Result) bool {
	if res.Err != nil {
		r.Fail(string(ErrorOf(res.Err)))
		return false
	}
	return true
}

// OverLimit is an error after which clients try again.
func OverLimit(err error) Error { return Error("TRYAGAIN " + err.Error()) }

func NoPermission(a access.Ability) Error {
	return Error("NOPERM this user lacks the ability " + a.Names()[0])
}
