package recovery

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/rule"
	"github.com/ringraft/ringraft/server/transfer/backup"
	"github.com/ringraft/ringraft/transport/certs"
)

// This file plans and prints the users, settings and rules of a restore.

// planConfiguration returns an error if the cluster cannot take them. It prints the plan's notes.
func planConfiguration(ctx context.Context, cmd *console.Invocation, file backupFile, saved backup.Summary, m placement.Map) (*backup.Plan, error) {
	plan := backup.NewPlan(saved, m)
	if !cmd.CLI.Bool("no-settings") {
		if err := cmp.Or(plan.AddSettings(), plan.AddRules()); err != nil {
			return nil, fmt.Errorf("restoring the settings and rules, which --no-settings leaves out: %w", err)
		}
	}
	if !cmd.CLI.Bool("no-users") {
		own, err := direct.Of(cmd.Client).Users(ctx)
		if err == nil {
			err = plan.AddUsers(own, serialOf(cmd.TLS()))
		}
		if err != nil {
			return nil, fmt.Errorf("restoring the users, which --no-users leaves out: %w", err)
		}
	}
	if plan.HasQuotas() {
		r, err := file.records()
		if err != nil {
			return nil, err
		}
		if err := plan.FitQuotas(r); err != nil {
			return nil, fmt.Errorf("restoring: %w", err)
		}
	}
	for _, note := range plan.Notes {
		cmd.Note("%s", note)
	}
	return plan, nil
}

// serialOf returns that of a client's certificate, or "".
func serialOf(cfg *tls.Config) string {
	if cfg == nil || cfg.GetClientCertificate == nil {
		return ""
	}
	own, err := cfg.GetClientCertificate(new(tls.CertificateRequestInfo))
	if err != nil || own.Leaf == nil {
		return ""
	}
	return certs.SerialOf(own.Leaf)
}

// configurationDocument names users, settings and rules. It has no secrets.
type configurationDocument struct {
	Users    []string          `json:"users"`
	Settings map[string]string `json:"settings"`
	Rules    []string          `json:"rules"` // their prefixes
	Revoked  int               `json:"revoked_certificates"`
	Pinned   int               `json:"pinned_keys"`
}

func newConfigurationDocument(settings []placement.Setting, rules []rule.Rule, private placement.Private) configurationDocument {
	doc := configurationDocument{Users: []string{}, Settings: map[string]string{}, Rules: []string{}, Revoked: len(private.Revoked), Pinned: len(private.Pinned)}
	for _, a := range private.Users {
		doc.Users = append(doc.Users, a.Name)
	}
	slices.Sort(doc.Users)
	for _, s := range settings {
		doc.Settings[s.Name] = s.Value
	}
	for _, r := range rules {
		doc.Rules = append(doc.Rules, r.Prefix)
	}
	return doc
}

// lines returns one for each kind that is not empty, such as `users restored: "ops"` for the suffix " restored".
func (doc configurationDocument) lines(suffix string) (lines []any) {
	add := func(kind string, items []string, show func(string) string) {
		var shown []string
		for _, item := range items {
			shown = append(shown, show(item))
		}
		if len(shown) > 0 {
			lines = append(lines, kind+suffix+": "+strings.Join(shown, ", "))
		}
	}
	add("users", doc.Users, strconv.Quote)
	add("settings", slices.Sorted(maps.Keys(doc.Settings)), func(name string) string { return name + " " + doc.Settings[name] })
	add("rules", doc.Rules, database.Quote)
	if doc.Revoked > 0 {
		lines = append(lines, fmt.Sprintf("certificate revocations%s: %d", suffix, doc.Revoked))
	}
	if doc.Pinned > 0 {
		lines = append(lines, fmt.Sprintf("pinned keys%s: %d", suffix, doc.Pinned))
	}
	return lines
}
