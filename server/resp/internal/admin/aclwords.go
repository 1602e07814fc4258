package admin

import (
	"slices"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/internal/auth/access"
)

// This file turns an account into the words of ACL SETUSER, for ACL LIST and ACL GETUSER.

// describeUser returns the words that make the user, without secrets.
func describeUser(a access.Account) string {
	words := slices.Concat([]string{"user", a.Name}, flagWords(a), keyWords(a))
	if a.OwnChannels {
		words = append(words, "resetchannels")
	}
	return strings.Join(slices.Concat(words, channelWords(a), databaseWords(a), commandWords(a)), " ")
}

// isOrdinaryAdmin reports whether the account may use all commands and keys, whatever its grants say.
func isOrdinaryAdmin(a access.Account) bool { return a.May&access.Admin != 0 && len(a.Commands) == 0 }

func flagWords(a access.Account) []string {
	words := []string{"on"}
	if a.Off {
		words[0] = "off"
	}
	if a.NoPass {
		words = append(words, "nopass")
	}
	return words
}

func keyWords(a access.Account) []string {
	if isOrdinaryAdmin(a) {
		return []string{"~*"}
	}
	return slices.Concat(grantWords(a.Grants, "*"), grantWords(a.Keys, ""), grantWords(a.Patterns, ""))
}

func grantWords(grants []access.Grant, end string) (words []string) {
	for _, g := range grants {
		switch {
		case g.Read && g.Write:
			words = append(words, "~"+g.Prefix+end)
		case g.Read:
			words = append(words, "%R~"+g.Prefix+end)
		case g.Write:
			words = append(words, "%W~"+g.Prefix+end)
		}
	}
	return words
}

func channelWords(a access.Account) (words []string) {
	if isOrdinaryAdmin(a) && !a.OwnChannels {
		return []string{"&*"}
	}
	for _, channel := range slices.Concat(a.Channels, a.ChannelPatterns) {
		words = append(words, "&"+channel)
	}
	return words
}

func databaseWords(a access.Account) []string {
	switch {
	case !a.OwnDatabases:
		return nil
	case len(a.Databases) == 0:
		return []string{"resetdbs"}
	}
	var numbers []string
	for _, db := range a.Databases {
		numbers = append(numbers, strconv.Itoa(db))
	}
	return []string{"db=" + strings.Join(numbers, ",")}
}

func commandWords(a access.Account) []string {
	switch {
	case len(a.Commands) > 0:
		return a.Commands
	case isOrdinaryAdmin(a):
		return []string{"+@all"}
	}
	words := []string{"-@all"}
	if slices.ContainsFunc(a.Grants, func(g access.Grant) bool { return g.Read }) {
		words = append(words, "+@read")
	}
	if slices.ContainsFunc(a.Grants, func(g access.Grant) bool { return g.Write }) {
		words = append(words, "+@write")
	}
	if a.May&access.Scan != 0 {
		words = append(words, "+@keyspace")
	}
	if a.May&access.Script != 0 {
		words = append(words, "+@scripting")
	}
	return words
}
