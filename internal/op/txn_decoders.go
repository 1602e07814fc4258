package op

// txnDecoders has the operations of this package.
var txnDecoders = Decoders{
	CodeGetTxn:       (*reader).getTxn,
	CodeTxn:          (*reader).txn,
	CodeAbortTxn:     (*reader).abortTxn,
	CodeOnce:         (*reader).once,
	CodeOnceRationed: (*reader).onceRationed,
	CodeSeries:       (*reader).series,
	CodeFenced:       (*reader).fenced,
	CodeStaged:       (*reader).staged,
	CodeLockPrefixes: (*reader).lockPrefixes,
	CodePrepare:      (*reader).prepare,
	CodeDecide:       (*reader).decide,
	CodeFinish:       (*reader).finish,
	CodeForget:       (*reader).forget,
	CodeEndTxns:      (*reader).endTxns,
	CodeHold:         (*reader).hold,
}
