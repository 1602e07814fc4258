package outboxop

import "github.com/ringraft/ringraft/internal/op"

// Decoders has the operations of this package.
var Decoders = op.Decoders{
	op.CodeReadEvents: decodeReadEvents,
	op.CodeShowOutbox: decodeShowOutbox,
	op.CodeEmit:       decodeEmit,
	op.CodeTakeEvents: decodeTakeEvents,
	op.CodeTrimOutbox: decodeTrimOutbox,
	op.CodeDropOutbox: decodeDropOutbox,
}
