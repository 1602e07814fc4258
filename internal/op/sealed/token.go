package sealed

import (
	"cmp"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
)

// TokenPrefix is the beginning of every session token.
const TokenPrefix = "ringraft-session."

// Token is what a session has seen of a cluster. The Go client, HTTP and the command line use the
// same tokens.
type Token struct {
	Cluster string          `codec:"cluster"`
	Seen    []op.GroupIndex `codec:"seen"` // the newest log index of each group
}

// String returns the token as text.
func (t Token) String() string {
	slices.SortFunc(t.Seen, func(a, b op.GroupIndex) int { return cmp.Compare(a.Group, b.Group) })
	return Seal(TokenPrefix, t)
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
