package relay

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/ringraft/ringraft/client"
)

// ErrOtherTarget means that two targets would each get only a part of the events.
var ErrOtherTarget = errors.New("a relay of this outbox has another target, and each would get only a part of the events")

// ClaimTarget notes where a relay of the default group delivers: to a URL, or to a command. The note is a shared lock, so it ends with the
// relay. Of two relays with different targets, the later one gets ErrOtherTarget.
func ClaimTarget(ctx context.Context, c *client.Client, outbox, to string, command []string, lease time.Duration) (*client.Lock, error) {
	name := outbox + ".relay"
	target := fingerprint(to, command)
	lock, err := c.Lock(ctx, name, client.Shared(), client.LockOwner(target+rand.Text()), client.LockTTL(lease), client.LockWait(0))
	if err != nil {
		return nil, err
	}
	holders, err := c.Holders(ctx, name)
	for _, h := range holders {
		if h.Token < lock.Token() && !strings.HasPrefix(h.Owner, target) {
			err = ErrOtherTarget
		}
	}
	if err != nil {
		return nil, errors.Join(err, lock.Unlock(ctx))
	}
	return lock, nil
}

// fingerprint leaves out the login and the query of a URL, which change with a secret, and the brokers of NATS and Kafka, of which any
// will do. It is too short to confirm a guess at a secret in the path.
func fingerprint(to string, command []string) string {
	scheme, rest, _ := strings.Cut(to, "://")
	_, place, _ := strings.Cut(rest, "/")
	if u, err := url.Parse(to); err == nil && strings.HasPrefix(scheme, "http") {
		place = u.Host + u.Path
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", scheme, place, command))
	return fmt.Sprintf("target %x, relay ", sum[:3])
}
