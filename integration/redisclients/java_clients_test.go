package redisclients

import "slices"

// These tables say what TestRecovery demands of each Java client. A client has several rows if its modes or activities differ.
// Redis causes the same stalls.

var (
	sentinelOnly = []mode{sentinelMode}

	javaCalls     = []string{"writes", "reads", "locks"}
	springCalls   = []string{"writes", "reads", "locks", "sessions", "cache"}
	javaPipelines = []string{"pipelines"}
	javaNews      = []string{"messages"}
	javaShardNews = []string{"shard-messages"}

	silence    = []fault{silent}
	allOutages = []fault{silent, kill}
)

func javaPrograms() (programs []program) {
	for _, p := range []javaProfile{currentJava, olderJava} {
		programs = append(programs, p.program(slices.Concat(p.jedis(), p.lettuce(), p.redisson(), p.spring())))
	}
	return programs
}

func (p javaProfile) clientNames(library string) (defaults, documented string) {
	return library + "-" + p.name + "-defaults", library + "-" + p.name + "-documented"
}

// With Sentinel, the documented options of Jedis are its defaults.
func (p javaProfile) jedis() []client {
	defaults, documented := p.clientNames("jedis")
	subscriptions := slices.Concat(javaNews, javaShardNews)
	var short []mode
	if p.name == currentJava.name {
		short = []mode{sentinelMode, rangeMode}
	}
	stalls := stallFrom(drain, javaPipelines) // they never reload the slot table
	var replicaStalls map[string]fault
	if p.name == olderJava.name {
		replicaStalls = map[string]fault{"reads": drain} // it never forgets a replica
	}
	return []client{
		{name: defaults, modes: []mode{portMode}, activities: javaPipelines, waitsOut: allOutages, stalls: stalls, errorFree: []fault{move, split}},
		{name: defaults, modes: []mode{rangeMode}, short: short, activities: javaPipelines, waitsOut: allOutages, stalls: stalls},
		{name: defaults, modes: sentinelOnly, short: short, activities: slices.Concat(javaCalls, javaPipelines)},
		{name: defaults, modes: clusterModes, short: short, activities: javaCalls, errorFree: []fault{move, split, drain}},
		{name: defaults, modes: allModes, short: short, activities: subscriptions, waitsOut: silence},
		{name: documented, modes: clusterModes, activities: slices.Concat(javaCalls, javaPipelines), stalls: replicaStalls},
		{name: documented, modes: clusterModes, activities: subscriptions, waitsOut: silence},
	}
}

func (p javaProfile) lettuce() []client {
	defaults, documented := p.clientNames("lettuce")
	return append(p.onLettuce("lettuce", javaCalls),
		client{name: defaults, modes: []mode{rangeMode}, activities: javaShardNews, stalls: stallFrom(split, javaShardNews)},
		client{name: defaults, modes: []mode{portMode}, activities: javaShardNews, stalls: stallFrom(drain, javaShardNews)},
		client{name: documented, modes: clusterModes, activities: javaShardNews},
	)
}

// Spring clears a cache at all masters, also at a failed one. A range lists that as a replica. The later row of an activity counts.
func (p javaProfile) spring() []client {
	_, documented := p.clientNames("spring")
	return append(p.onLettuce("spring", springCalls),
		client{name: documented, modes: []mode{portMode}, activities: []string{"cache"}, waitsOut: allOutages},
	)
}

// onLettuce returns the rows that Lettuce and Spring share. By default, a command waits for a minute.
func (p javaProfile) onLettuce(library string, calls []string) []client {
	defaults, documented := p.clientNames(library)
	var atPort, inRange map[string]fault
	if p.name == olderJava.name { // it never reloads its slot table, and refuses nodes that are not in it
		atPort = stallFrom(drain, calls)
		inRange = stallFrom(split, calls)
	}
	return []client{
		{name: defaults, modes: sentinelOnly, activities: calls, waitsOut: silence},
		{name: defaults, modes: []mode{portMode}, activities: calls, waitsOut: allOutages, stalls: atPort, resends: true},
		{name: defaults, modes: []mode{rangeMode}, activities: calls, waitsOut: allOutages, stalls: inRange, resends: true},
		{name: defaults, modes: allModes, activities: javaNews, waitsOut: silence},
		{name: documented, modes: allModes, activities: calls},
		{name: documented, modes: allModes, activities: javaNews, waitsOut: silence},
	}
}

// Redisson loses a sharded topic whose slot migrates. If a master trades slots between two scans, it can also lose a topic, or that master.
func (p javaProfile) redisson() (rows []client) {
	defaults, documented := p.clientNames("redisson")
	lostInTrades := map[string][]string{defaults: javaActivities, documented: javaNews}
	for _, name := range []string{defaults, documented} {
		atPort := stallFrom(split, lostInTrades[name])
		atPort["shard-messages"] = move
		rows = append(rows,
			client{name: name, modes: []mode{sentinelMode, rangeMode}, activities: javaActivities, stalls: stallFrom(split, javaShardNews)},
			client{name: name, modes: []mode{portMode}, activities: javaActivities, stalls: atPort},
		)
	}
	return rows
}

func stallFrom(f fault, activities []string) map[string]fault {
	stalls := map[string]fault{}
	for _, activity := range activities {
		stalls[activity] = f
	}
	return stalls
}
