package op

import (
	"strings"

	"github.com/ringraft/ringraft/internal/data/collection"
)

// maxElementsOnPages is how many strings a read outside the log answers with, at most: a million members with their scores.
const maxElementsOnPages = 2 * maxElements

// AnswerTooLarge reports whether a command on elements, or a read of a string in pages, was refused because its answer does not fit into a message. It has changed nothing,
// and may succeed with [Element.OnPages]. e may be nil.
func (e *Error) AnswerTooLarge() bool {
	if e == nil {
		return false
	}
	// Sessions store these errors, so their texts are the same in all releases.
	return e.Field == "args" && strings.HasPrefix(e.Message, "ask for ") || e.Field == FieldElement && e.Message == collection.ErrLongAnswer.Error()
}

// answerOnPages encodes the answer of a command that runs outside the log.
func answerOnPages(a collection.Answer, version uint64, r Records) Result {
	if a.Err == collection.ErrLongAnswer {
		return Fail(Invalid("reply", "would have too many strings: the limit is %d. Ask for a part", maxElementsOnPages))
	}
	res := answerWithin(MaxTxnBytes+min(longBytes(a.Value)+longBytes(a.List...), MaxStagedBytes), a, version, r)
	if res.Err.AnswerTooLarge() {
		return Fail(Invalid("reply", "would be too long: the limit is 64 MiB, or %d MiB for the input of a command. Ask for a part", MaxTxnBytes>>20))
	}
	return res
}

// longBytes returns the bytes of the values that fit into no message.
func longBytes(values ...[]byte) (n int) {
	for _, value := range values {
		if len(value) > MaxValueLimit {
			n += len(value)
		}
	}
	return n
}
