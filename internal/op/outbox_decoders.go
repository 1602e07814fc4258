package op

// outboxDecoders has the operations of this package.
var outboxDecoders = Decoders{
	CodeReadEvents: (*reader).readEvents,
	CodeShowOutbox: (*reader).showOutbox,
	CodeEmit:       (*reader).emit,
	CodeTakeEvents: (*reader).takeEvents,
	CodeTrimOutbox: (*reader).trimOutbox,
	CodeDropOutbox: (*reader).dropOutbox,
}
