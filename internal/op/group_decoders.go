package op

// groupDecoders has the operations of this package.
var groupDecoders = Decoders{
	CodeAdopt:            (*reader).adopt,
	CodeRefill:           (*reader).refill,
	CodeEvict:            (*reader).evict,
	CodeEvictOwn:         (*reader).evictOwn,
	CodeSweep:            (*reader).sweep,
	CodeConfigure:        (*reader).configure,
	CodeInherit:          (*reader).inherit,
	CodeSplit:            (*reader).split,
	CodeEndSplit:         (*reader).endSplit,
	CodeEndRestore:       (*reader).endRestore,
	CodeSetClock:         (*reader).setClock,
	CodeStoreDictionary:  (*reader).storeDictionary,
	CodeRetireDictionary: (*reader).retireDictionary,
	CodeSuspend:          (*reader).suspend,
}
