package txnop

import "github.com/ringraft/ringraft/internal/op"

// Decoders has the operations of this package.
var Decoders = op.Decoders{
	op.CodeGetTxn:       decodeGetTxn,
	op.CodeTxn:          decodeTxn,
	op.CodeAbortTxn:     decodeAbortTxn,
	op.CodeOnce:         decodeOnce,
	op.CodeOnceRationed: decodeOnceRationed,
	op.CodeSeries:       decodeSeries,
	op.CodeFenced:       decodeFenced,
	op.CodeStaged:       decodeStaged,
	op.CodeLockPrefixes: decodeLockPrefixes,
	op.CodePrepare:      decodePrepare,
	op.CodeDecide:       decodeDecide,
	op.CodeFinish:       decodeFinish,
	op.CodeForget:       decodeForget,
	op.CodeEndTxns:      decodeEndTxns,
	op.CodeHold:         decodeHold,
}
