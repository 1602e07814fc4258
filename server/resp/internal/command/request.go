package command

import (
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
)

// KeyRange says which arguments are keys: from first to last, every step-th one. A negative last
// counts from the end. The zero value means no keys.
type KeyRange struct{ first, last, step int }

var (
	OneKey    = KeyRange{1, 1, 1}
	SecondKey = KeyRange{2, 2, 1}
	twoKeys   = KeyRange{1, 2, 1}
	AllKeys   = KeyRange{1, -1, 1}
	pairs     = KeyRange{1, -1, 2}
)

// of ranges over the keys in the arguments of a command. args is without the command's name.
func (k KeyRange) of(args [][]byte) iter.Seq[*[]byte] {
	return func(yield func(key *[]byte) bool) {
		k, args := k, args
		switch k.step {
		case behindCount:
			k = pairs
			args, _, _ = cutCountedPairs(args) // if the number is wrong, there are no keys
		case behindStreams:
			q, _ := parseStreams("", args) // if the options are wrong, there are no keys
			k, args = AllKeys, q.Keys
		}
		last := min(k.last, len(args))
		if k.last < 0 {
			last = k.last + 1 + len(args)
		}
		for i := k.first; k.step > 0 && i <= last; i += k.step {
			if !yield(&args[i-1]) {
				return
			}
		}
	}
}

// Request is a command from a client.
type Request struct {
	*Spec
	Args [][]byte // without the name
	DB   DB       // in which its keys are
	Now  int64    // cluster time in ms since the Unix epoch; for commands that are timed
	// WallOffset is the time of clients less Now.
	WallOffset int64

	MaxValue  int64 // the setting max-value-bytes
	Databases int   // as in op.Limits

	Begun time.Duration // when it was read, as time since the server's start

	Cluster *ClusterRules // of a script at a cluster port; otherwise nil
}

// Key returns the key of a command with one key.
func (q Request) Key() []byte {
	if q.Keys.first > 1 || q.Keys.step == behindStreams {
		for key := range q.Keys.of(q.Args) {
			return *key
		}
	}
	return q.Args[0]
}

// KeyArgs returns the keys in the arguments.
func (q Request) KeyArgs() [][]byte { return q.AppendKeyArgs(nil) }

// AppendKeyArgs appends the result of KeyArgs to list.
func (q Request) AppendKeyArgs(list [][]byte) [][]byte {
	for key := range q.Keys.of(q.Args) {
		list = append(list, *key)
	}
	if q.Counted == 0 {
		return list
	}
	in, _ := parseInvocation(q.Args[q.Counted-1:]) // if the number is wrong, there are no keys
	return append(list, in.Keys...)
}

// StoreOption returns the key in the last STORE or STOREDIST option of SORT and GEORADIUS. KeyArgs does not have it.
func (q Request) StoreOption() (key []byte, found bool) {
	if !q.Has(StoreOption) {
		return nil, false
	}
	required := -q.Arity - 1
	for i := required; i+1 < len(q.Args); i++ {
		switch {
		case is(q.Args[i], "by", "get"):
			i++
		case is(q.Args[i], "store", "storedist"):
			i++
			key, found = q.Args[i], true
		}
	}
	return key, found
}

// AppendNamedKeys appends the results of KeyArgs and StoreOption to list.
func (q Request) AppendNamedKeys(list [][]byte) [][]byte {
	list = q.AppendKeyArgs(list)
	if destination, stores := q.StoreOption(); stores {
		list = append(list, destination)
	}
	return list
}

// AppendUsedKeys appends the keys in the arguments as the cluster names them. A script gets its keys without the prefix of its database.
func (q Request) AppendUsedKeys(list [][]byte) [][]byte {
	first := len(list)
	list = q.AppendKeyArgs(list)
	for i := first; q.Has(Script) && i < len(list); i++ {
		list[i] = q.DB.Key(list[i])
	}
	return list
}

// CheckKeys refuses keys that clients may not use, or not this user. All commands go through here, also those of scripts.
func (q Request) CheckKeys(u *access.User) *op.Error {
	for key := range q.Keys.of(q.Args) {
		if err := checkKey(*key); err != nil {
			return err
		}
	}
	if q.Counted > 0 && !q.Has(Script) { // not for scripts, whose commands are checked
		for _, key := range q.KeyArgs() {
			if err := checkKey(key); err != nil {
				return err
			}
		}
	}
	if q.Has(PubSub) {
		if q.Permits != nil && !q.Permits(u, q.Args) {
			return &op.Error{Kind: op.KindForbidden, Message: "this user has no permissions to access one of the channels used as arguments"}
		}
		return nil
	}
	if u.MayAll() {
		return nil
	}
	if _, refused := q.RefusedKey(u); refused {
		return &op.Error{Kind: op.KindForbidden, Message: "this user has no permissions to access one of the keys used as arguments"}
	}
	return nil
}

// RefusedKey returns the first key that the user may not use with this command.
func (q Request) RefusedKey(u *access.User) (key []byte, refused bool) {
	writes := !q.Has(ReadOnly | ReadsKeys)
	lacks := func(i int, key []byte) bool {
		return writes && !u.Writes(key) || (!writes || q.Op == nil) && !u.Reads(key) || u.JoinsPatterns(key) && q.readsAndWrites(i)
	}
	for i, key := range q.KeyArgs() {
		if lacks(i, key) && (!q.Has(Script) || lacks(i, q.DB.Key(key))) { // those of a script have no prefix yet
			return key, true
		}
	}
	return nil, false
}

// Fits reports whether a command with this arity can have n arguments.
func Fits(arity, n int) bool { return n == arity || arity < 0 && n >= -arity }

// is reports whether an argument is one of the options, in any letter case.
func is(arg []byte, options ...string) bool {
	return slices.ContainsFunc(options, func(option string) bool { return len(arg) == len(option) && strings.EqualFold(string(arg), option) })
}

// hasOption reports whether some argument is one of the options.
func hasOption(args [][]byte, options ...string) bool {
	return slices.ContainsFunc(args, func(arg []byte) bool { return is(arg, options...) })
}

// words returns texts as arguments.
func words(texts ...string) [][]byte {
	args := make([][]byte, len(texts))
	for i, text := range texts {
		args[i] = []byte(text)
	}
	return args
}
