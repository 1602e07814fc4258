package placement

import "slices"

// WithRestore begins a restore, whose id is the new epoch. An earlier one that has not ended is given up.
func (m Map) WithRestore() (Map, error) {
	if slices.ContainsFunc(m.Groups, Group.Dividing) {
		return m, refuse("restore", "cannot begin while a group is being split; try again when cluster status says that it is done")
	}
	m.Epoch++
	m.Restoring = m.Epoch
	return m, nil
}

// WithoutRestore ends a restore, unless that has ended already. done is whether all groups get its records.
func (m Map) WithoutRestore(id uint64, done bool) Map {
	if id == 0 || m.Restoring != id {
		return m
	}
	m.Epoch++
	m.Restoring = 0
	if done {
		m.Restored = id
	}
	return m
}
