package postgres

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
)

var programs = flag.String("postgres", "", "the directory with initdb and postgres")

// A sequence counts the loads, since it also counts those that never commit.
const schema = `
	create table users (id int primary key, version int not null);
	insert into users select id, 1 from generate_series(0, 99999) id;
	create sequence loads;
	select nextval('loads');
	create function load(wanted int, seconds float8) returns int language sql as $$
		select nextval('loads');
		select pg_sleep(seconds);
		select version from users where id = wanted;
	$$`

type database struct {
	*pgxpool.Pool
	t   *testing.T
	url string
}

// startDatabase starts a server that listens only on a socket in its directory.
func startDatabase(t *testing.T) *database {
	if *programs == "" {
		t.Skip("needs -postgres")
	}
	dir, err := os.MkdirTemp("", "postgres") // the parent of t.TempDir is closed to other users
	check(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	const nobody = 65534
	command := func(name string, args ...string) *exec.Cmd {
		cmd := exec.Command(filepath.Join(*programs, name), args...)
		cmd.Dir = dir
		if os.Getuid() == 0 { // PostgreSQL refuses root
			check(t, os.Chown(dir, nobody, nobody))
			cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
		}
		return cmd
	}
	out, err := command("initdb", "--no-sync", "--auth", "trust", "--username", "app", "data").CombinedOutput()
	if err != nil {
		t.Fatalf("initdb: %v\n%s", err, out)
	}
	server := cluster.Run(t, command("postgres", "-D", "data", "-k", dir, "-h", "", "-F"))
	t.Cleanup(func() {
		_ = server.Signal(syscall.SIGQUIT) // it also ends the children
		_, _ = server.Wait(time.Minute)
	})
	db := &database{t: t, url: "user=app dbname=postgres pool_max_conns=16 host=" + dir}
	db.Pool, err = pgxpool.New(t.Context(), db.url)
	check(t, err)
	t.Cleanup(db.Close)
	check(t, server.Await(time.Minute, func() error { return db.Ping(t.Context()) }))
	_, err = db.Exec(t.Context(), schema)
	check(t, err)
	return db
}

// loads returns how many rows the applications have loaded.
func (db *database) loads() (n int) {
	check(db.t, db.QueryRow(db.t.Context(), "select last_value - 1 from loads").Scan(&n))
	return n
}

// versions returns those of the first rows.
func (db *database) versions(rows int) (all []int) {
	check(db.t, db.QueryRow(db.t.Context(), "select array_agg(version order by id) from users where id < $1", rows).Scan(&all))
	return all
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
