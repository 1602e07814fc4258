package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/rule"
)

// This file finds what the safer defaults change for a cluster of release 1.5 or older. It needs only what such nodes answer.

// upgradeChange is one difference, with what to do about it.
type upgradeChange struct {
	Name   string `json:"name"`
	Text   string `json:"text"`
	Remedy string `json:"remedy"`
	Blocks bool   `json:"blocks"` // cluster upgrade waits until it is settled or accepted
}

const policyRemedy = "ringraft cluster config set maxmemory-policy POLICY, with noeviction for a store, allkeys-lru for a cache, " +
	"or volatile-allstrings-lru to change nothing"

// policyChange is the only change that cannot be accepted as it is.
const policyChange = "policy"

// unaccepted returns the changes that must still be accepted by name.
func unaccepted(changes []upgradeChange, accepted []string) []upgradeChange {
	return slices.DeleteFunc(slices.Clone(changes), func(c upgradeChange) bool {
		return !c.Blocks || c.Name == policyChange || slices.Contains(accepted, c.Name)
	})
}

func acceptFlag(changes []upgradeChange) string {
	var names []string
	for _, c := range changes {
		names = append(names, c.Name)
	}
	return "--accept " + strings.Join(names, ",")
}

// namedUsers is how many names a change lists.
const namedUsers = 20

func upgradeChanges(ctx context.Context, c *client.Client, m placement.Map, nodes []clusterop.NodeStatus) (changes []upgradeChange) {
	if m.Settings.EvictsUnasked() {
		changes = append(changes, upgradeChange{policyChange, "nobody has chosen what a full cluster evicts; it evicts strings without a TTL", policyRemedy, true})
	}
	if compat.At(m.FeatureLevel).SafeDefaults {
		return changes
	}
	users, err := direct.Of(c).Users(ctx)
	if err != nil {
		changes = append(changes, upgradeChange{Name: "users", Text: fmt.Sprintf("the users are not checked: %v", err), Remedy: "repeat this as an administrator"})
	} else {
		changes = append(changes, userChanges(users)...)
	}
	changes = append(changes, ruleChanges(m.Rules)...)
	changes = append(changes, outboxChanges(ctx, c)...)
	return append(changes, upgradeChange{
		Name: "pops", Text: "a pop that does not block is final, even if its reply is lost",
		Remedy: "if workers poll with RPOP or LPOP: ringraft rule set PREFIX --redelivery, after cluster upgrade",
		Blocks: slices.ContainsFunc(nodes, func(n clusterop.NodeStatus) bool { return n.Polled }),
	})
}

func outboxChanges(ctx context.Context, c *client.Client) []upgradeChange {
	for _, err := range c.Outboxes(ctx, "") {
		if err != nil {
			return []upgradeChange{{Name: "outboxes", Text: fmt.Sprintf("the outboxes are not checked: %v", err), Remedy: "repeat this as an administrator"}}
		}
		return []upgradeChange{{
			Name: "outboxes", Text: "events wait for all consumer groups, and under noeviction a full group refuses new ones",
			Remedy: "ringraft outbox status NAME lists the groups; remove unused ones with ringraft outbox forget, after cluster upgrade",
			Blocks: true,
		}}
	}
	return nil
}

func userChanges(users []access.Account) (changes []upgradeChange) {
	if !access.NeedsPassword(users) {
		changes = append(changes, upgradeChange{
			Name: "password", Text: "the cluster has no password, so an updated node that other machines can reach does not start",
			Remedy: "give the clients a password, and the nodes --requirepass-file; or give the nodes --protected-mode no",
		})
	} else {
		changes = append(changes, upgradeChange{
			Name: "join", Text: "a node without certificates needs the password of an administrator to join", Remedy: "give new nodes --requirepass-file",
		})
	}
	var allKeys, allChannels, loosePatterns []string
	for _, u := range users {
		isAdmin := u.May&access.Admin != 0
		hasAllKeys := isAdmin || slices.ContainsFunc(u.Grants, func(g access.Grant) bool { return g.Prefix == "" })
		if hasAllKeys && u.Name != "default" {
			allKeys = append(allKeys, u.Name)
		}
		if u.Name != "default" && (hasAllKeys && !u.OwnChannels || slices.Contains(u.Channels, "*")) {
			allChannels = append(allChannels, u.Name)
		}
		hasPrefix := slices.ContainsFunc(u.Channels, func(channel string) bool { return strings.HasSuffix(channel, "*") })
		if hasPrefix && !slices.Contains(u.Channels, "*") || splitsRights(u) {
			loosePatterns = append(loosePatterns, u.Name)
		}
	}
	if len(loosePatterns) > 0 {
		changes = append(changes, upgradeChange{
			Name: "patterns", Text: "PSUBSCRIBE, and a command that reads and writes a key, need one matching rule, for these users: " + listNames(loosePatterns),
			Remedy: "ACL SETUSER NAME &PATTERN for each pattern that they subscribe to, and ~PATTERN in place of %W~PATTERN", Blocks: true,
		})
	}
	const remedy = "if that is more than their ACL lines meant, send those again to an updated node, as ACL SETUSER NAME reset RULES"
	if len(allKeys) > 0 {
		changes = append(changes, upgradeChange{Name: "all_keys", Text: "these users keep all keys: " + listNames(allKeys), Remedy: remedy})
	}
	if len(allChannels) > 0 {
		changes = append(changes, upgradeChange{Name: "all_channels", Text: "these users keep all channels: " + listNames(allChannels), Remedy: remedy})
	}
	return changes
}

// splitsRights reports whether an ACL line has patterns that only read, and others that only write.
func splitsRights(u access.Account) bool {
	grants := slices.Concat(u.Grants, u.Keys, u.Patterns)
	onlyReads := slices.ContainsFunc(grants, func(g access.Grant) bool { return g.Read && !g.Write })
	onlyWrites := slices.ContainsFunc(grants, func(g access.Grant) bool { return g.Write && !g.Read })
	return len(u.Commands) > 0 && onlyReads && onlyWrites
}

func listNames(names []string) string {
	text := strings.Join(names[:min(len(names), namedUsers)], ", ")
	if len(names) > namedUsers {
		text += fmt.Sprintf(" and %d more", len(names)-namedUsers)
	}
	return text
}

// ruleChanges names the rules that end a protection of a shorter one.
func ruleChanges(rules []rule.Rule) (changes []upgradeChange) {
	for i, r := range rules {
		shorter := protectionsOf(rules[:i], r.Prefix)
		var flags []string
		if shorter.Evict == "never" && r.Evict == "" {
			flags = append(flags, "--evict never")
		}
		if shorter.NoFlush && !r.NoFlush {
			flags = append(flags, "--no-flush")
		}
		if shorter.NoRedelivery && !r.NoRedelivery {
			flags = append(flags, "--no-redelivery")
		}
		if len(flags) > 0 {
			changes = append(changes, upgradeChange{
				Name: "rule", Text: fmt.Sprintf("the rule for %s still ends a protection of a shorter rule", database.Quote(r.Prefix)),
				Remedy: fmt.Sprintf("ringraft rule set %q %s", r.Prefix, strings.Join(flags, " ")),
			})
		}
	}
	return changes
}
