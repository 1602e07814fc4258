package requests

import (
	"crypto/sha1"
	"fmt"
	"slices"

	"github.com/ringraft/ringraft/integration/testkit/redis"
)

// datasets returns the keys that the trial needs.
func (tr trial) datasets(s shape) (datasets []dataset) {
	names := tr.sample.keys()
	if tr.sample.usesAllKeys() {
		names = []string{"string"}
	}
	if tr.sample.mentions("$tag") {
		names = append(names, "$tag")
	}
	for _, name := range names {
		datasets = append(datasets, dataset{name, s, tr.scene.mistyped})
	}
	return datasets
}

// repeats is how often a request has the sample for the same keys.
func (tr trial) repeats(s shape) int {
	isOnce := tr.scene.spread != oneKey || tr.form.single || tr.form.native != nil && tr.sample.isOnWholeRecord()
	switch {
	case isOnce:
		return 1
	case tr.scene.huge || tr.sample.readsAllData() || tr.sample.isAboutTheServer() || tr.shape.size >= mib:
		return 2
	}
	return 8
}

// commands returns the request for the data of a shape.
func (tr trial) commands(s shape) (commands []command, err error) {
	words, err := tr.placeholders(s)
	if err != nil {
		return nil, err
	}
	count := s.keys * tr.repeats(s)
	if tr.sample.usesAllKeys() {
		count = 1
	}
	for i := range count {
		words["$value"] = value(1_000_000+i, s.size)
		for _, name := range tr.sample.keys() {
			words[name] = dataset{name: name, shape: s}.key(i % s.keys)
		}
		for _, template := range tr.sample.commands {
			commands = append(commands, substitute(template, words))
		}
	}
	if tr.scene.spread == keyList {
		spec, _ := tr.sample.described[0].keyList()
		return []command{spec.merge(commands)}, nil
	}
	return commands, nil
}

func substitute(template command, words map[string]string) command {
	c := slices.Clone(template)
	for i, word := range c {
		if replacement, found := words[word]; found {
			c[i] = replacement
		}
	}
	return c
}

// placeholders returns the words of samples that are the same for all keys. It loads the scripts that the sample needs.
func (tr trial) placeholders(s shape) (map[string]string, error) {
	words := map[string]string{
		"$script":  sampleScript,
		"$library": sampleLibrary,
		"$sha":     fmt.Sprintf("%x", sha1.Sum([]byte(sampleScript))),
		"$tag":     dataset{name: "$tag", shape: s}.key(0),
		"$pattern": dataset{name: "string", shape: s}.prefix() + "*",
	}
	if tr.sample.has("@scripting") {
		if err := tr.rig.store.run(command{"SCRIPT", "LOAD", sampleScript}, command{"FUNCTION", "LOAD", "REPLACE", sampleLibrary}); err != nil {
			return nil, err
		}
	}
	if tr.sample.mentions("$dump") || tr.sample.mentions("$functions") {
		replies, err := tr.rig.redis.must(command{"SET", "dump", value(0, s.size)}, command{"DUMP", "dump"}, command{"DEL", "dump"}, command{"FUNCTION", "DUMP"})
		if err != nil {
			return nil, err
		}
		words["$dump"] = replies[1].Content()
		words["$functions"] = replies[3].Content()
	}
	return words, nil
}

// send sends the request to the cluster, on a new connection.
func (tr trial) send(commands []command) ([]redis.Reply, error) {
	if tr.form.native != nil {
		return tr.form.native(tr.rig, tr.front, tr.rig.operationsOf(commands))
	}
	user := tenantUser
	if tr.sample.isAboutTheServer() || tr.sample.uses("flushall") {
		user = adminUser
	}
	c, err := tr.rig.dialAs(tr.front, user, tr.rig.database())
	if err != nil {
		return nil, err
	}
	defer c.close()
	return tr.form.overRESP(c, commands)
}

func (tr trial) sendToRedis(commands []command) ([]redis.Reply, error) {
	c, err := tr.rig.dialRedis()
	if err != nil {
		return nil, err
	}
	defer c.close()
	return tr.form.overRESP(c, commands)
}

// hasOracle reports whether Redis knows what the replies must be. It lacks newer commands, and cannot describe another server.
func (tr trial) hasOracle() bool {
	isNewer := func(c command) bool { return tr.redisTable.describe(c).name != tr.commandTable.describe(c).name }
	return !tr.sample.isAboutTheServer() && !tr.sample.uses(unsupported) && !slices.ContainsFunc(tr.sample.commands, isNewer)
}
