package clusterop

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/rule"
)

// SetRule adds or replaces the rule for a prefix. With Remove, it removes that rule. Version is the map's new epoch.
type SetRule struct {
	Rule   rule.Rule `codec:"rule"`
	Remove bool      `codec:"remove,omitempty"`
}

func (SetRule) Code() op.Code              { return op.CodeSetRule }
func (o SetRule) AppendTo(b []byte) []byte { return op.AppendBool(op.AppendRule(b, o.Rule), o.Remove) }
func decodeSetRule(r *op.Decoder) op.Op    { return SetRule{Rule: r.Rule(), Remove: r.Bool("remove")} }

func (o SetRule) Check(l op.Limits) *op.Error {
	if err := o.Rule.Check(); err != nil {
		return op.Invalid("rule", "%v", err)
	}
	if o.Rule.Redelivery {
		return l.Takes(&op.Spec{Name: "redelivery", Since: op.Heads})
	}
	return nil
}

// BeginFlush adds a flush to the events of the cluster. Detail: the []rule.Rule that the flush must obey, with all changes that
// were acknowledged before.
type BeginFlush struct {
	Command string `codec:"command"` // such as FLUSHDB 3
	User    string `codec:"user"`
	Client  string `codec:"client"` // its host
}

func (BeginFlush) Code() op.Code             { return op.CodeBeginFlush }
func (BeginFlush) Check(op.Limits) *op.Error { return nil }

func (o BeginFlush) AppendTo(b []byte) []byte {
	return op.AppendString(op.AppendString(op.AppendString(b, o.Command), o.User), o.Client)
}

func decodeBeginFlush(r *op.Decoder) op.Op {
	return BeginFlush{Command: string(r.Bytes("command")), User: string(r.Bytes("user")), Client: string(r.Bytes("client"))}
}
