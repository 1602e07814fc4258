// Package cmdline keeps the passwords in a process's arguments from other users of the machine, who can read those with ps.
//
// Invariant: only the memory that the system shows is changed. The command gets a copy with the original arguments.
package cmdline

import (
	"net/url"
	"runtime"
	"strings"
	"unsafe"
)

// HidePasswords overwrites the passwords in the memory of args, and returns a copy that still has them. args must be os.Args, whose memory
// the system shows, and nobody may use them meanwhile.
func HidePasswords(args []string) (original []string) {
	if runtime.GOOS == "windows" { // os.Args is a copy there
		return args
	}
	for _, arg := range args {
		original = append(original, strings.Clone(arg))
	}
	for _, secret := range secretParts(args) {
		overwrite(secret)
	}
	return original
}

func overwrite(secret string) {
	memory := unsafe.Slice(unsafe.StringData(secret), len(secret))
	for i := range memory {
		memory[i] = 'x'
	}
}

// secretParts returns the part of each argument that must be hidden. It is a slice of that argument, or empty.
func secretParts(args []string) []string {
	parts := make([]string, len(args))
	var flag string // the last one, if its values may follow
	for i, arg := range args {
		switch {
		case takesPassword(flag):
			parts[i] = arg
			flag = ""
		case strings.HasPrefix(arg, "-"):
			flag, parts[i] = splitFlag(arg)
		case flag == userDirective && hasPasswordRule(arg):
			parts[i] = arg
		default:
			parts[i] = userInfo(arg)
		}
	}
	return parts
}

// userDirective is followed by ACL rules in the arguments of redis-server.
const userDirective = "user"

// splitFlag returns the name of a flag without a value, or the secret part of one with a value. Redis also takes a space between the two.
func splitFlag(arg string) (flag, secret string) {
	arg = strings.TrimLeft(arg, "-")
	end := strings.IndexAny(arg, "= \t")
	if end < 0 {
		return strings.ToLower(arg), ""
	}
	flag = strings.ToLower(arg[:end])
	value := arg[end+1:]
	switch {
	case takesPassword(flag):
		return "", value
	case flag == userDirective && hasPasswordRule(value):
		return flag, value
	case flag == userDirective:
		return flag, ""
	}
	return "", userInfo(value)
}

// takesPassword knows --requirepass, the directives of Redis, and webhooks, whose path is often their only secret.
func takesPassword(flag string) bool {
	return strings.HasSuffix(flag, "pass") || strings.HasSuffix(flag, "webhook") || flag == "masterauth" || flag == "primaryauth"
}

// hasPasswordRule reports whether ACL rules have a password or its hash.
func hasPasswordRule(rules string) bool { return strings.ContainsAny(rules, "><#!") }

// userInfo returns the login of a URL, or "".
func userInfo(arg string) string {
	_, rest, hasScheme := strings.Cut(arg, "://")
	if !hasScheme {
		return ""
	}
	u, err := url.Parse(arg)
	if err == nil && u.User == nil {
		return ""
	}
	return rest[:max(strings.LastIndex(rest, "@"), 0)]
}
