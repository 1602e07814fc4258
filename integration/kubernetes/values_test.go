package kubernetes_test

import (
	"slices"
	"strings"
	"testing"
)

// TestValues changes one value after the other. A quota refuses each pod that requests no memory, as that of a Job might.
func TestValues(t *testing.T) {
	t.Parallel()
	n := newNamespace(t)
	n.setQuota(t, "memory", "100Gi")
	r := n.install(t, smallPods)
	r.countWrites(t)
	pods := r.podUIDs(t)
	authority := r.secret(t, "ringraft-ca-cert", "ca.crt")

	t.Run("UsersHavePasswordsAndLimits", r.usersHavePasswordsAndLimits)
	t.Run("UpgradeKeepsWhatValuesDoNotName", r.upgradeKeepsWhatValuesDoNotName)
	t.Run("OnlyTheChartsUsersArePruned", r.onlyTheChartsUsersArePruned)
	t.Run("ServiceAndAlerts", r.serviceAndAlerts)

	if r.secret(t, "ringraft-password", "password") != r.password || r.secret(t, "ringraft-ca-cert", "ca.crt") != authority {
		t.Error("an upgrade has changed the generated password or CA")
	}
	if r.podUIDs(t) != pods {
		t.Error("an upgrade has replaced a pod, though no value of the pods changed")
	}
}

// user is a part of the JSON of "ringraft user list".
type user struct {
	Name    string
	Off     bool
	MaxRate int `json:"max_rate"`
}

// user returns the zero user if the cluster has none of this name.
func (r *release) user(t *testing.T, name string) user {
	t.Helper()
	var users []user
	decode(t, r.ringraft(t, "user", "list", "-o", "json"), &users)
	for _, u := range users {
		if u.Name == name {
			return u
		}
	}
	return user{}
}

func (r *release) wantUser(t *testing.T, want user) {
	t.Helper()
	if got := r.user(t, want.Name); got != want {
		t.Errorf("the user is %+v, want %+v", got, want)
	}
}

// listUsers sets the value users to an administrator and these JSON objects.
func (r *release) listUsers(t *testing.T, users ...string) {
	t.Helper()
	users = slices.Insert(users, 0, `{"name": "ops", "may": "admin"}`)
	r.upgrade(t, "--set-json", "users=["+strings.Join(users, ",")+"]")
}

func (r *release) usersHavePasswordsAndLimits(t *testing.T) {
	const first = `the "first" $(password) of shop`
	const second = "the-second-password-of-shop"
	r.setPassword(t, "shop", first)
	r.listUsers(t,
		`{"name": "shop", "writes": "shop:", "maxRate": 500, "password": {"secret": "shop", "key": "password"}}`,
		`{"name": "batch", "reads": "shop:", "off": true, "password": {"secret": "shop", "key": "password"}}`)
	r.wantUser(t, user{Name: "shop", MaxRate: 500})
	r.wantUser(t, user{Name: "batch", Off: true})
	r.awaitReply(t, "OK", "shop", first, "SET", "shop:1", "x")
	r.awaitReply(t, "NOPERM", "shop", first, "SET", "prices:1", "x")
	r.awaitReply(t, "WRONGPASS", "batch", first, "GET", "shop:1")

	r.setPassword(t, "shop", second)
	r.upgrade(t)
	r.awaitReply(t, "x", "shop", second, "GET", "shop:1")
}

func (r *release) upgradeKeepsWhatValuesDoNotName(t *testing.T) {
	r.listUsers(t, `{"name": "report", "reads": "prices:"}`)
	r.ringraft(t, "user", "set", "report", "--reads", "prices:", "--max-rate", "100", "--off")
	r.upgrade(t)
	r.wantUser(t, user{Name: "report", Off: true, MaxRate: 100})
}

func (r *release) onlyTheChartsUsersArePruned(t *testing.T) {
	r.ringraft(t, "user", "add", "guest", "--reads", "prices:")
	r.listUsers(t, `{"name": "former", "may": "admin"}`)
	r.listUsers(t)
	r.wantUser(t, user{Name: "former"})

	r.upgrade(t, "--set", "pruneUsers=true")
	if r.user(t, "former") != (user{}) {
		t.Error("the user former stays, though the values no longer list it")
	}
	for _, name := range []string{"default", "ops", "guest"} {
		r.wantUser(t, user{Name: name})
	}
}

// ruleDefinition stands in for that of the Prometheus operator. It has no schema.
const ruleDefinition = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: prometheusrules.monitoring.coreos.com}
spec:
  group: monitoring.coreos.com
  scope: Namespaced
  names: {kind: PrometheusRule, plural: prometheusrules}
  versions:
    - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}`

func (r *release) serviceAndAlerts(t *testing.T) {
	r.apply(t, ruleDefinition)
	r.awaitField(t, "crd/prometheusrules.monitoring.coreos.com", `.status.conditions[?(@.type=="Established")].status`, "True")
	r.upgrade(t, "--set", "service.type=NodePort,service.annotations.internal=true,prometheusRule.enabled=true")
	r.awaitField(t, "service/ringraft", ".spec.type", "NodePort")
	r.awaitField(t, "service/ringraft", ".metadata.annotations.internal", "true")
	if r.field(t, "prometheusrule/ringraft", ".spec.groups[*].rules[*].alert") == "" {
		t.Error("the PrometheusRule has no alerts")
	}
}
