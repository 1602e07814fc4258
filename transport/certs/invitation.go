package certs

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"
)

// An invitation brings a new node its certificate. The machine with the CA seals the files. Only the token has the key. The cluster
// keeps the sealed files, and gives them away once. So neither the cluster nor anybody on the way there can read or replace them.

const (
	tokenPrefix = "rj_" // so that people and scanners recognize one
	tokenBytes  = 32    // random ones
)

// errToken means that a text is no token, or that it does not open the files.
var errToken = errors.New("the token is wrong: copy all of it")

// Token lets a new node fetch its certificate.
type Token struct{ secret []byte }

// Invite makes a certificate like [Authority.Issue], and seals it.
func (a *Authority) Invite(name Name, hosts []string, life time.Duration) (t Token, sealed []byte, err error) {
	files, err := a.issue(name, hosts, life)
	if err != nil {
		return t, nil, err
	}
	text, err := json.Marshal(files)
	if err != nil {
		return t, nil, err
	}
	t.secret = make([]byte, tokenBytes)
	_, _ = rand.Read(t.secret) // never fails
	return t, t.box().Seal(nil, nil, text, nil), nil
}

// ParseToken reads what String has returned.
func ParseToken(text string) (Token, error) {
	rest, found := strings.CutPrefix(strings.TrimSpace(text), tokenPrefix)
	secret, err := base64.RawURLEncoding.DecodeString(rest)
	if !found || err != nil || len(secret) != tokenBytes {
		return Token{}, errToken
	}
	return Token{secret}, nil
}

// String returns the token as the new node needs it.
func (t Token) String() string { return tokenPrefix + base64.RawURLEncoding.EncodeToString(t.secret) }

// ID is the name of the sealed files. It does not open them.
func (t Token) ID() []byte { return t.derive("id") }

// Open writes the sealed files into a directory. It overwrites no file.
func (t Token) Open(dir string, sealed []byte) error {
	text, err := t.box().Open(nil, nil, sealed, nil)
	if err != nil {
		return errToken
	}
	var given map[string][]byte
	if err := json.Unmarshal(text, &given); err != nil {
		return fmt.Errorf("the files of the invitation: %w", err)
	}
	files := map[string][]byte{}
	for _, name := range fileNames { // and no other names
		files[name] = given[name]
	}
	return write(dir, files)
}

// box seals with a key that is used once.
func (t Token) box() cipher.AEAD {
	block, err := aes.NewCipher(t.derive("key"))
	if err != nil {
		panic(err) // the key has the right length
	}
	box, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		panic(err) // AES has the right block size
	}
	return box
}

func (t Token) derive(purpose string) []byte {
	b, err := hkdf.Key(sha256.New, t.secret, nil, "ringraft invitation "+purpose, sha256.Size)
	if err != nil {
		panic(err) // only for lengths that are too large
	}
	return b
}
