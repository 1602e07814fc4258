package redisclients

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

type monthTask struct {
	name string
	do   func(*month)
	// needsUpgrade marks the tasks that run only with the current program.
	needsUpgrade bool
}

// planMonth shuffles the tasks of each week. The upgrade comes before the first task that needs it.
func planMonth(random *rand.Rand, weeks int) (plan []monthTask) {
	week := []monthTask{
		{"change settings", (*month).changeSettings, false},
		{"change the password", (*month).changePassword, false},
		{"back up", (*month).backUp, false},
		{"restart all nodes", (*month).restartAll, true},
		{"add a node", (*month).addNode, true},
		{"drain the master", (*month).drainMaster, true},
		{"the master goes silent", (*month).silenceMaster, true},
	}
	for range weeks {
		for _, i := range random.Perm(len(week)) {
			plan = append(plan, week[i])
		}
	}
	for range weeks {
		plan = insertAnywhere(random, plan, monthTask{"the master's clock is wrong", (*month).breakMastersClock, true})
	}
	for range weeks - 1 { // it mostly waits
		plan = insertAnywhere(random, plan, monthTask{"all clocks step", (*month).stepAllClocks, true})
	}
	latest := slices.IndexFunc(plan, func(task monthTask) bool { return task.needsUpgrade })
	plan = slices.Insert(plan, random.IntN(latest+1), monthTask{name: "upgrade", do: (*month).upgrade})
	for range weeks {
		for _, task := range []monthTask{{"a disk is wiped", (*month).wipeDisk, true}, {"a bit flips", (*month).flipBit, true}} {
			plan = slices.Insert(plan, latest+1+random.IntN(len(plan)-latest), task)
		}
	}
	// So a restart follows each change, whatever the seed.
	return append(plan, monthTask{name: "restart a node", do: func(m *month) { m.restart(m.anyNode()) }})
}

func insertAnywhere(random *rand.Rand, plan []monthTask, task monthTask) []monthTask {
	return slices.Insert(plan, 1+random.IntN(len(plan)), task)
}

// upgrade follows docs/operations.md. It kills the old nodes, which is the harder case.
func (m *month) upgrade() {
	m.program = m.current
	for _, i := range m.random.Perm(len(m.nodes)) {
		m.logInEverywhere()
		m.nodes[i].process.Kill()
		m.start(m.nodes[i])
		m.awaitHealth()
		allProceed(m.t, m.jobs())
	}
	m.run("cluster", "upgrade", "--accept", "pops", "--maxmemory-policy", cmp.Or(m.settings["maxmemory-policy"], "volatile-allstrings-lru"))
	if m.witness {
		m.convertToWitness(m.master())
	}
	for _, writer := range currentWriters() {
		if *monthWeeks > 1 || writer.name == "rueidis" {
			m.writers = append(m.writers, m.begin(library{name: writer.name, work: writer.work})...)
		}
	}
}

// logInEverywhere makes each node remember the passwords. So the workers need no slow hash when they reconnect.
func (m *month) logInEverywhere() {
	for _, n := range m.nodes {
		eventually(m.t, n.id+" accepts the workers' password", func() error { return m.do(n, "AUTH", m.app.user, m.app.password).Err() })
	}
}

// convertToWitness restarts a node as one.
func (m *month) convertToWitness(n *fleetNode) {
	n.makeWitness()
	m.restart(n)
	m.awaitWitness(n)
}

func (m *month) restartAll() {
	for _, i := range m.random.Perm(len(m.nodes)) {
		m.restart(m.nodes[i])
	}
}

func (m *month) restart(n *fleetNode) {
	n.process.signal(syscall.SIGTERM).ends(0)
	m.start(n)
	m.awaitHealth()
}

// changeSettings leaves the nodes' flags as they are. The cluster gets up to 2 % more room than at first, so it stays nearly full.
func (m *month) changeSettings() {
	const unit = 4096
	policies := []string{"volatile-allstrings-lfu", "allkeys-lru", "allkeys-lfu"}
	m.settings["maxmemory"] = strconv.Itoa(m.capacity + unit*(1+m.random.IntN(m.capacity/50/unit)))
	m.settings["maxmemory-policy"] = policies[m.random.IntN(len(policies))]
	m.settings["move-rate"] = fmt.Sprint(65+m.random.IntN(100), "MiB")
	for _, name := range slices.Sorted(maps.Keys(m.settings)) {
		m.administer("CONFIG", "SET", name, m.settings[name])
	}
}

// changePassword rotates the password that --requirepass has set: both are valid until the clients have the new one.
func (m *month) changePassword() {
	next := fmt.Sprint("password-number-", len(m.revoked)+2)
	m.administer("ACL", "SETUSER", m.admin.user, ">"+next)
	m.revoked = append(m.revoked, m.admin.password)
	m.admin.password = next
	m.password.Store(&next)
	m.administer("ACL", "SETUSER", m.admin.user, "resetpass", ">"+next)
}

// backUp proves the backup by restoring it into another cluster.
func (m *month) backUp() {
	file := filepath.Join(m.t.TempDir(), "backup.ringraft")
	m.run("snapshot", "save", file)
	other := startFleet(m.t, m.current, 1, append([]string{"--replicas", "1"}, m.flags...)...)
	defer other.nodes[0].process.Kill()
	other.run("snapshot", "restore", file)
	c := other.nodes[0].connect(other.admin)
	defer c.Close()
	if err := m.data.compare(m.t.Context(), c); err != nil {
		m.t.Fatalf("after the restore: %v", err)
	}
}

// addNode gives the new node the flags of the first ones.
func (m *month) addNode() {
	n := m.newNode()
	n.flags = append(n.flags, "--join", m.nodes[0].peer+","+m.nodes[1].peer)
	m.start(n)
	m.awaitHealth()
	m.run("cluster", "watch", "--until-settled")
}

// drainMaster drains and removes the master. A cluster of three nodes gets another one first.
func (m *month) drainMaster() {
	if len(m.nodes) == nodes {
		m.addNode()
	}
	n := m.master()
	m.run("cluster", "drain", n.id, "--wait", patience.String())
	eventually(m.t, "the drained node is a replica", func() error {
		role, err := m.do(n, "ROLE").Slice()
		if err != nil || role[0] != "slave" {
			return fmt.Errorf("its role is %v, %v", role, err)
		}
		return nil
	})
	m.nodes = slices.DeleteFunc(m.nodes, func(other *fleetNode) bool { return other == n })
	m.run("cluster", "remove", n.id)
	eventually(m.t, "the removed node exits", func() error {
		if n.process.Running() {
			return fmt.Errorf("%s is running", n.id)
		}
		return nil
	})
	m.spare = append(m.spare, n.machine)
	for _, remaining := range m.nodes {
		m.keepAContact(remaining)
	}
}

// keepAContact adds --join if the flags of a node name only removed machines, as docs/scale.md advises.
func (m *month) keepAContact(n *fleetNode) {
	others := slices.DeleteFunc(slices.Clone(m.nodes), func(other *fleetNode) bool { return other == n })
	flags := strings.Join(n.flags, " ")
	if slices.ContainsFunc(others, func(other *fleetNode) bool { return strings.Contains(flags, other.peer) }) {
		return
	}
	if at := slices.Index(n.flags, "--join"); at >= 0 {
		n.flags = slices.Delete(n.flags, at, at+2)
	}
	n.flags = append(n.flags, "--join", others[0].peer)
}

// silenceMaster keeps the master silent until the clients work without it. Celery's worker has no timeout while it waits for a job, and
// the kernel of a stopped process answers its keepalives. So it only has to continue when the node returns.
func (m *month) silenceMaster() {
	jobs := slices.DeleteFunc(m.jobs(), func(j *job) bool { return j.name == "Celery" })
	whileSilent(m.t, m.master().process.Pid(), func() { allProceed(m.t, jobs) })
}
