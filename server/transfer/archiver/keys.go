package archiver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"filippo.io/age"

	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server/transfer/archive"
)

// The setting archive-recipient has the keys. A cluster lacks it if it is new or rebuilt. A node that also
// lacks the flag then writes plain text only if nothing shows that somebody wants encryption.

const recipientAdvice = "set archive-recipient with ringraft cluster config set, or with --archive-recipient; its value none allows plain text"

// ParseRecipients reads a value of archive-recipient. Its errors repeat nothing of that, since it could be a private key.
func ParseRecipients(value string) (recipients []age.Recipient, _ error) {
	if value == placement.NoRecipient {
		return nil, nil
	}
	for i, text := range strings.Split(value, ",") {
		//lint:ignore SA1019 stored settings have X25519 keys
		parsed, err := age.ParseRecipients(strings.NewReader(text))
		if err != nil {
			return nil, fmt.Errorf("number %d is not a public key such as age1…; ringraft archive keygen makes one", i+1)
		}
		recipients = append(recipients, parsed...)
	}
	if _, err := age.Encrypt(io.Discard, recipients...); err != nil {
		return nil, errors.New("post-quantum keys cannot be mixed with others")
	}
	return recipients, nil
}

// CheckRecipients implements [source.Archiver].
func (a *Archiver) CheckRecipients(value string) error {
	_, err := ParseRecipients(value)
	return err
}

func (d *destination) keysFor(ctx context.Context, own *archive.Archive) (keys archive.Keys, err error) {
	if chosen := d.settings().Recipients; chosen != "" {
		keys.Recipients, err = ParseRecipients(chosen)
		return keys, err
	}
	d.mu.Lock()
	checked := d.plain == own.ID
	d.mu.Unlock()
	if checked {
		return keys, nil
	}
	if err := d.checkPlainText(ctx, own); err != nil {
		return keys, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.plain = own.ID
	return keys, nil
}

// checkPlainText returns an error if the archive is encrypted. A new one is as its predecessor was, or as another node wants it.
func (d *destination) checkPlainText(ctx context.Context, own *archive.Archive) error {
	encrypted, known, err := own.Encryption(ctx)
	if err == nil && !known {
		encrypted, err = d.predecessorEncrypts(ctx, own)
	}
	switch {
	case err != nil:
		return err
	case encrypted:
		return errors.New("the archive is encrypted, and no key is set: " + recipientAdvice)
	case known:
		return nil
	}
	if slices.ContainsFunc(d.askOthers(ctx), func(other answer) bool { return other.Encrypts }) {
		return errors.New("another node encrypts the archive, and this one has no key: " + recipientAdvice)
	}
	return nil
}

func (d *destination) predecessorEncrypts(ctx context.Context, own *archive.Archive) (bool, error) {
	store, err := d.openStore()
	if err != nil {
		return false, err
	}
	all, err := archive.OpenAll(ctx, store, archive.Keys{})
	if err != nil {
		return false, err
	}
	for _, earlier := range slices.Backward(all[:max(all.Index(own.Cluster), 0)]) {
		encrypted, known, err := earlier.Encryption(ctx)
		if known || err != nil {
			return encrypted, err
		}
	}
	return false, nil
}
