package access

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"strings"

	"github.com/ringraft/ringraft/internal/auth/login"
)

// Secret is what the cluster keeps of a secret.
type Secret struct {
	Hash []byte `codec:"hash"`
	// Salt is for passwords that people have chosen. Their hash is slow. Without salt, it is a secret that [NewSecret] has
	// made, which nobody can guess, or the SHA-256 of a password from Redis.
	Salt []byte `codec:"salt,omitempty"`
	// Verifier is a fast hash of a password with a salt. [KeepSecret] makes it, so that even the first login is fast. Nodes keep it only in
	// memory. Do not store it.
	Verifier []byte `codec:"-" json:"-"`
}

const (
	madePrefix = "rr_" // of secrets that NewSecret makes
	madeBytes  = 32    // random ones
	// MinPassword is the length of the shortest password that gets no warning, in bytes. MaxPassword is that of the longest.
	MinPassword = login.AdvisedLength
	MaxPassword = 512
)

// NewSecret makes a secret, and returns what to keep of it.
func NewSecret() (text string, kept Secret) {
	b := make([]byte, madeBytes)
	_, _ = rand.Read(b) // never fails
	text = madePrefix + base64.RawURLEncoding.EncodeToString(b)
	return text, KeepSecret(text)
}

// KeepSecret returns what to keep of a secret, which may be a password.
func KeepSecret(text string) Secret {
	if made(text) {
		sum := sha256.Sum256([]byte(text))
		return Secret{Hash: sum[:]}
	}
	return Secret(login.NewSecret(text))
}

// made reports whether a text can be a secret of NewSecret.
func made(text string) bool {
	rest, ok := strings.CutPrefix(text, madePrefix)
	b, err := base64.RawURLEncoding.DecodeString(rest)
	return ok && err == nil && len(b) == madeBytes
}

func (s Secret) equals(other Secret) bool { return bytes.Equal(s.Hash, other.Hash) }
