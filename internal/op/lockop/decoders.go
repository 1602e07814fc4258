package lockop

import "github.com/ringraft/ringraft/internal/op"

// Decoders has the operations of this package.
var Decoders = op.Decoders{
	op.CodePlace:     decodePlace,
	op.CodeHeld:      decodeHeld,
	op.CodeHolder:    decodeHolder,
	op.CodeShowLock:  decodeShowLock,
	op.CodeScanLocks: op.ScanDecoder(op.Scan{Locks: Holders{}}),
	op.CodeAcquire:   decodeAcquire,
	op.CodeRenew:     decodeRenew,
	op.CodeRelease:   decodeRelease,
	op.CodeTake:      decodeTakeUnits,
	op.CodeAdmit:     decodeAdmit,
	op.CodeLead:      decodeLead,
}
