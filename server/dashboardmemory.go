package server

import (
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/rule"
)

// dashboardMemory says what fills the cluster. It counts logical bytes of one replica of each group.
type dashboardMemory struct {
	Bytes     int64           `json:"bytes"`
	Capacity  int64           `json:"capacity"`
	Databases []int64         `json:"databases"` // keys in each
	Rules     []dashboardRule `json:"rules"`
	Applying  bool            `json:"applying"` // see clusterop.RuleReport
}

type dashboardRule struct {
	Prefix       string `json:"prefix"`
	Default      bool   `json:"default"` // the keys without a rule
	Evict        string `json:"evict"`
	MaxBytes     int64  `json:"max_bytes"` // 0: no quota
	NoFlush      bool   `json:"no_flush"`
	NoRedelivery bool   `json:"no_redelivery"`
	Redelivery   bool   `json:"redelivery"`
	Compress     bool   `json:"compress"` // by the rule or the setting
	rule.Usage
}

func newDashboardMemory(m placement.Map, nodes []clusterop.NodeStatus) dashboardMemory {
	doc := dashboardMemory{Capacity: m.Capacity(), Databases: make([]int64, m.Settings.NumDatabases())}
	for _, s := range clusterop.RuleStatuses(m.Rules, m.Settings.Policy(), nodes) {
		compress := s.Compress || m.Settings.Compress
		doc.Rules = append(doc.Rules, dashboardRule{s.Prefix, s.Default, s.Evict, s.MaxBytes, s.NoFlush, s.NoRedelivery, s.Redelivery, compress, s.Usage})
	}
	for _, replicas := range clusterop.ReplicasByGroup(nodes) {
		doc.add(replicas[0])
	}
	return doc
}

func (d *dashboardMemory) add(r *clusterop.ReplicaStatus) {
	d.Bytes += r.Bytes
	d.Applying = d.Applying || r.Rules != nil && r.Rules.Applying
	if r.Databases == nil {
		d.Databases[0] += r.Keys
		return
	}
	for db, count := range r.Databases {
		d.Databases[db] += count.Keys
	}
	if r.HighDatabases == nil {
		return
	}
	for _, count := range *r.HighDatabases {
		for len(d.Databases) <= count.DB { // the setting was lowered
			d.Databases = append(d.Databases, 0)
		}
		d.Databases[count.DB] += count.Keys
	}
}
