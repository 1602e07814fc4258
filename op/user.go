package op

import "github.com/ringraft/ringraft/access"

// SetUser adds a user to the cluster, or changes the one with this name. The secrets are added to those that the user has, of which
// the newest stay. With Revoke, all older ones end. With Remove, the user goes. Version is the map's new epoch.
type SetUser struct {
	Account        access.Account
	Revoke, Remove bool
}

// ChangeUser is SetUser, unless somebody else has changed the user. Then the result is Unmet, and nothing changes. Secrets are not compared.
type ChangeUser struct {
	SetUser
	Before access.Account // as [ListUsers] has it. Without a name, there must be no such user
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
func (o SetUser) Check(l Limits) *Error {
	if err := o.Account.Check(); err != nil {
		return Invalid("user", "%v", err)
	}
	if o.Account.HasRules() { // older nodes would drop them
		return l.takes(&Spec{Name: "a user with these ACL rules", Since: LikeRedis})
	}
	return nil
}
func (o SetUser) AppendTo(b []byte) []byte {
	return appendBool(appendBool(appendBytes(b, EncodeDetail(o.Account)), o.Revoke), o.Remove)
}
func (r *reader) setUser() Op {
	return SetUser{Account: r.account("user"), Revoke: r.bool("revoke"), Remove: r.bool("remove")}
}

func (r *reader) account(field string) (a access.Account) {
	if b := r.bytes(field); len(b) > maxAccount { // its elements take more memory than their bytes
		r.fail("%s: has %d bytes; the limit is %d", field, len(b), maxAccount)
	} else if err := DecodeDetail(b, &a); err != nil {
		r.fail("%s: %v", field, err)
	}
	return a
}

func (ChangeUser) Code() Code { return CodeChangeUser }
func (o ChangeUser) AppendTo(b []byte) []byte {
	return appendBytes(o.SetUser.AppendTo(b), EncodeDetail(o.Before))
}
func (r *reader) changeUser() Op { return ChangeUser{r.setUser().(SetUser), r.account("before")} }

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
