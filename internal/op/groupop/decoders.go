package groupop

import "github.com/ringraft/ringraft/internal/op"

// Decoders has the operations of this package.
var Decoders = op.Decoders{
	op.CodeAdopt:            decodeAdopt,
	op.CodeRefill:           decodeRefill,
	op.CodeEvict:            decodeEvict,
	op.CodeEvictOwn:         decodeEvictOwn,
	op.CodeSweep:            decodeSweep,
	op.CodeConfigure:        decodeConfigure,
	op.CodeInherit:          decodeInherit,
	op.CodeSplit:            decodeSplit,
	op.CodeEndSplit:         decodeEndSplit,
	op.CodeEndRestore:       decodeEndRestore,
	op.CodeSetClock:         decodeSetClock,
	op.CodeStoreDictionary:  decodeStoreDictionary,
	op.CodeRetireDictionary: decodeRetireDictionary,
	op.CodeSuspend:          decodeSuspend,
}
