// Package postgres tests package cache in front of a real PostgreSQL, with applications and nodes as processes. It is a module of its own, so
// that the product does not depend on a database driver. Run it with .ci/run postgres.
package postgres
