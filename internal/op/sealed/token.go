package sealed

import (
	"cmp"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
)

// TokenPrefix is the beginning of every session token.
const TokenPrefix = "ringraft-session."

// usualDocument has room for the token of a few groups, in bytes.
const usualDocument = 128

// Token is what a session has seen of a cluster. The Go client, HTTP and the command line use the
// same tokens.
type Token struct {
	Cluster string          `codec:"cluster"`
	Seen    []op.GroupIndex `codec:"seen"` // the newest log index of each group
}

// String returns the token as text.
func (t Token) String() string {
	slices.SortFunc(t.Seen, func(a, b op.GroupIndex) int { return cmp.Compare(a.Group, b.Group) })
	return sealDocument(TokenPrefix, t.appendTo(make([]byte, 0, usualDocument)))
}

// appendTo appends the document that op.EncodeDetail would. That needs reflection, and each HTTP answer has a token.
func (t Token) appendTo(b []byte) []byte {
	const mapOfTwo = 0x82
	b = op.AppendString(append(b, mapOfTwo), "cluster")
	b = op.AppendString(b, t.Cluster)
	b = op.AppendString(b, "seen")
	b = op.AppendArray(b, len(t.Seen))
	for _, at := range t.Seen {
		b = op.AppendString(append(b, mapOfTwo), "group")
		b = op.AppendUint(b, at.Group)
		b = op.AppendString(b, "index")
		b = op.AppendUint(b, at.Index)
	}
	return b
}

// ParseToken returns the token in text, which may have at most limit bytes. It refuses a token of
// another cluster.
func ParseToken(text, cluster string, limit int) (Token, *op.Error) {
	var t Token
	if err := Unseal("session token", TokenPrefix, text, limit, &t); err != nil {
		return Token{}, err
	}
	if t.Cluster != cluster {
		return Token{}, op.Invalid("session token", "is of cluster %q; this one is %q", t.Cluster, cluster)
	}
	return t, nil
}
