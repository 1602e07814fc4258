package redisconf

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the tables in docs/reference/redis-server.md")

func TestDocsHaveTheTable(t *testing.T) {
	const page, marker = "../../docs/reference/redis-server.md", "-update -->\n"
	content, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	prose, got, _ := strings.Cut(string(content), marker)
	want := markdown(applied, "Applied", "note") + markdown(refused, "Refused", "what to do") + markdown(needless, "Needless", "why")
	if *update {
		if err := os.WriteFile(page, []byte(prose+marker+want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if got != want {
		t.Error("the page differs from the table; run this test with -update")
	}
}

// markdown joins the rows that have the same note.
func markdown(kind treatment, heading, column string) string {
	var notes []string
	names := map[string][]string{}
	for _, r := range table() {
		if r.treatment != kind {
			continue
		}
		if names[r.note] == nil {
			notes = append(notes, r.note)
		}
		cell := "`" + strings.Join(strings.Fields(r.names), "`, `") + "`"
		if len(r.harmless) > 0 && r.harmless[0] != "" {
			cell += " (unless `" + r.harmless[0] + "`)"
		}
		names[r.note] = append(names[r.note], cell)
	}
	out := fmt.Sprintf("\n### %s\n\n| directives | %s |\n|---|---|\n", heading, column)
	for _, note := range notes {
		out += fmt.Sprintf("| %s | %s |\n", strings.Join(names[note], ", "), note)
	}
	return out
}

func TestEachNameHasOneRow(t *testing.T) {
	seen := map[string]bool{}
	for _, r := range table() {
		for name := range strings.FieldsSeq(r.names) {
			if seen[name] {
				t.Errorf("%s has two rows", name)
			}
			seen[name] = true
		}
	}
}

func TestNoRestrictionIsNeedless(t *testing.T) {
	for name := range strings.FieldsSeq(`bind port protected-mode requirepass user aclfile acl-pubsub-default rename-command maxclients
		unixsocketperm unixsocketgroup replicaof slaveof min-replicas-to-write tls-port tls-auth-clients tls-auth-clients-user tls-protocols
		tls-ciphers tls-ciphersuites tls-ca-cert-file tls-ca-cert-dir tls-cluster tls-replication tls-of-tomorrow acl-of-tomorrow`) {
		if r, _ := rowsByName().find(name); r.treatment == needless {
			t.Errorf("%s is ignored", name)
		}
	}
}
