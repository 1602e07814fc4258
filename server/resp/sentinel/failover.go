package sentinel

import (
	"context"
	"slices"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/transport/certs"
)

const errNoReplica = wire.Error("NOGOODSLAVE No suitable replica to promote")

// failOver is SENTINEL FAILOVER. It replies when the master has resigned.
func (s *session) failOver(r *wire.Reply) error {
	if err := s.requireAdmin(); err != nil {
		return err
	}
	cfg := &s.server.cfg
	s.server.awaitMaster()
	ctx, cancel := context.WithTimeout(s.server.ctx, ioTimeout)
	defer cancel()
	err := cfg.FailOver(ctx)
	switch {
	case err == nil:
		cfg.Logger.Info("SENTINEL FAILOVER: the master has resigned", "remote", s.socket.RemoteAddr())
		r.OK()
		return nil
	case err.Is(op.ErrConflict):
		return wire.Error("INPROG Failover already in progress")
	case err.Is(op.ErrRefused):
		return errNoReplica
	}
	return wire.Error("ERR the failover has failed: " + err.Message)
}

func (s *session) origin() access.Origin { return certs.OriginOf(s.socket) }

// requireAdmin finds the user as the Redis port does.
func (s *session) requireAdmin() error {
	u := s.server.cfg.Users.AdmitRedis(s.user, s.origin)
	switch {
	case u.MayAll(), allowsFailover(u.ForRedis().Commands()):
		return nil
	case u.Barred():
		return wire.Error("DENIED " + access.ErrProtected.Error())
	case u.Name() == "":
		return wire.Error("NOAUTH Authentication required.")
	}
	return wire.NoPermission(access.Admin)
}

// allowsFailover reports whether ACL rules allow the command by its name. A category is not enough, since tenants have +@all.
func allowsFailover(rules []string) bool {
	for _, rule := range slices.Backward(rules) {
		switch rule {
		case "+sentinel", "+sentinel|failover":
			return true
		case "-sentinel", "-sentinel|failover", "-@all", "-@admin", "-@dangerous", "-@slow":
			return false
		}
	}
	return false
}
