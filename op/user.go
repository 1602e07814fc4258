package op

import "github.com/ringraft/ringraft/access"

// SetUser adds a user to the cluster, or changes the one with this name. The secrets are added to those that the user has, of which
// the newest stay. With Revoke, all older ones end. With Remove, the user goes. Version is the map's new epoch.
type SetUser struct {
	Account        access.Account
	Revoke, Remove bool
}

// ListUsers asks for all users. Detail: a []access.Account, without secrets.
type ListUsers struct{}

// Login says who uses a connection from now on. Only the server of that connection can answer it.
type Login struct{ Name, Secret string }

// maxAccount is more than the bytes of the largest account in MessagePack.
const maxAccount = 128 << 10

// String leaves the secrets out, for logs.
func (o SetUser) String() string { return o.Account.Name }

func (SetUser) Code() Code { return CodeSetUser }
func (o SetUser) Check(Limits) *Error {
	if err := o.Account.Check(); err != nil {
		return Invalid("user", "%v", err)
	}
	return nil
}
func (o SetUser) AppendTo(b []byte) []byte {
	return appendBool(appendBool(appendBytes(b, EncodeDetail(o.Account)), o.Revoke), o.Remove)
}
func (r *reader) setUser() Op {
	var o SetUser
	if b := r.bytes("user"); len(b) > maxAccount { // its elements take more memory than their bytes
		r.fail("user: has %d bytes; the limit is %d", len(b), maxAccount)
	} else if err := DecodeDetail(b, &o.Account); err != nil {
		r.fail("user: %v", err)
	}
	o.Revoke, o.Remove = r.bool("revoke"), r.bool("remove")
	return o
}

func (ListUsers) Code() Code               { return CodeListUsers }
func (ListUsers) Check(Limits) *Error      { return nil }
func (ListUsers) AppendTo(b []byte) []byte { return b }
func (r *reader) listUsers() Op            { return ListUsers{} }

func (Login) Code() Code                 { return CodeLogin }
func (Login) Check(Limits) *Error        { return nil }
func (o Login) AppendTo(b []byte) []byte { return appendString(appendString(b, o.Name), o.Secret) }
func (r *reader) login() Op {
	return Login{Name: string(r.bytes("name")), Secret: string(r.bytes("secret"))}
}
