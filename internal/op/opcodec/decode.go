package opcodec

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/lockop"
	"github.com/ringraft/ringraft/internal/op/outboxop"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

var subjects = []*op.Decoders{&op.KeyDecoders, &lockop.Decoders, &outboxop.Decoders, &txnop.Decoders, &groupop.Decoders, &clusterop.Decoders}

var allDecoders = joined(subjects)

func joined(parts []*op.Decoders) (all op.Decoders) {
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
func Decode(b []byte) (op.Op, error) { return allDecoders.Op(b) }

// DecodeRequest returns the request that b holds. It aliases b.
func DecodeRequest(b []byte) (op.Request, error) { return allDecoders.Request(b) }

// DecodeEntry reads the head of an entry. [op.Entry.Next] reads its commands.
func DecodeEntry(b []byte) (op.Entry, error) { return allDecoders.Entry(b) }

// CheckEntry returns the error that decoding all of an entry would return, and keeps nothing.
func CheckEntry(b []byte) error { return allDecoders.CheckEntry(b) }
