package op

var allDecoders = joined(&keyDecoders, &lockDecoders, &outboxDecoders, &txnDecoders, &groupDecoders, &clusterDecoders)

func joined(parts ...*Decoders) (all Decoders) {
	for _, part := range parts {
		for code, decode := range part {
			if decode != nil {
				all[code] = decode
			}
		}
	}
	return all
}

// Decode returns the operation in b, and refers to its memory.
func Decode(b []byte) (Op, error) { return allDecoders.Op(b) }

// DecodeRequest returns the request that b holds. It aliases b.
func DecodeRequest(b []byte) (Request, error) { return allDecoders.Request(b) }

// DecodeEntry reads the head of an entry. [Entry.Next] reads its commands.
func DecodeEntry(b []byte) (Entry, error) { return allDecoders.Entry(b) }

// CheckEntry returns the error that decoding all of an entry would return, and keeps nothing.
func CheckEntry(b []byte) error { return allDecoders.CheckEntry(b) }
