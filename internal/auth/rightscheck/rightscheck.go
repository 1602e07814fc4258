// Package rightscheck finds rights that an operator may have given by accident. Each result is a phrase that follows a user's name.
package rightscheck

import (
	"fmt"
	"slices"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/redis/database"
)

// Risks returns what a tenant shares with others, although it is limited to some databases.
func Risks(a access.Account) (risks []string) {
	if !a.LimitsDatabases() {
		return nil
	}
	users := access.NewDirectory()
	users.Set([]access.Account{{Name: a.Name, NoPass: true, Rights: a.Rights}})
	user := users.WithoutSecret(a.Name).ForRedis()
	if user.UsesDatabase(database.MigrationDB) {
		risks = append(risks, fmt.Sprintf("has database %d, where all imports keep their progress: give it another one", database.MigrationDB))
	}
	if !a.OwnChannels && (user.Subscribes(nil) || user.Publishes(nil)) {
		risks = append(risks, "may use the channels of all tenants: add a rule such as &"+a.Name+":*")
	}
	return risks
}

// Change returns the restrictions that a change ends, and its new risks. before is the zero Account for a new user.
func Change(before, after access.Account) (warnings []string) {
	warnIf := func(applies bool, phrase string) {
		if applies {
			warnings = append(warnings, phrase)
		}
	}
	warnIf(before.LimitsDatabases() && !after.LimitsDatabases(), "is no longer limited to its databases")
	warnIf(before.OwnChannels && !slices.Contains(before.Channels, "*") && !after.OwnChannels, "is no longer limited to its channels")
	warnIf(limitsCommands(before) && len(after.Commands) == 0, "has lost its rules for commands")
	warnIf(losesLimit(before.Limits, after.Limits), "has lost a limit on connections, memory, requests or scripts")
	warnIf(!exceedsPrefixes(before) && exceedsPrefixes(after), "is an administrator, so its key prefixes do not limit it")
	known := Risks(before)
	for _, risk := range Risks(after) {
		warnIf(!slices.Contains(known, risk), risk)
	}
	return warnings
}

// limitsCommands is false for a user who has yet to get its first commands.
func limitsCommands(a access.Account) bool {
	return len(a.Commands) > 0 && !slices.Equal(a.Commands, []string{"-@all"})
}

func losesLimit(before, after access.Limits) bool {
	return isLifted(before.Conns, after.Conns) || isLifted(before.Memory, after.Memory) || isLifted(before.Rate, after.Rate) || isLifted(before.Scripts, after.Scripts)
}

func isLifted[T int | int64](before, after T) bool { return before != 0 && after == 0 }

func exceedsPrefixes(a access.Account) bool {
	return a.May&access.Admin != 0 && len(a.Grants) > 0 && !slices.Contains(a.Grants, access.Grant{Read: true, Write: true})
}
