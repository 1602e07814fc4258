package op

// lockDecoders has the operations of this package.
var lockDecoders = Decoders{
	CodePlace:     (*reader).place,
	CodeHeld:      (*reader).held,
	CodeHolder:    (*reader).holder,
	CodeShowLock:  (*reader).showLock,
	CodeScanLocks: scanDecoder(Scan{Locks: Holders{}}),
	CodeAcquire:   (*reader).acquire,
	CodeRenew:     (*reader).renew,
	CodeRelease:   (*reader).release,
	CodeTake:      (*reader).takeUnits,
	CodeAdmit:     (*reader).admit,
	CodeLead:      (*reader).lead,
}
